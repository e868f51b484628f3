#include "broker/check_cmd.h"

#include <stdio.h>

#include "broker/config/config.h"

static err_t check(const char *path, struct why *reterr)
{
    struct properties *p = NULL;
    OWNED(config) c = NULL;
    err_t e = properties_read(path, &p, reterr);

    if (!e)
        e = config_load(p, NULL, &c, reterr);
    if (e)
        properties_free(p);
    return e;
}

int check_cmd(int n, char **paths)
{
    int status = 0;

    for (int i = 0; i < n; i++) {
        struct why why;
        err_t e = check(paths[i], &why);

        printf("%s\t%s\n", paths[i], e ? why.text : "ok");
        status |= e != ERR_OK;
    }
    return status;
}
