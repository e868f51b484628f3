/* Finds and checks a running `klamm dev` from another process. */
#include <stdio.h>
#include <stdlib.h>

#include "api/cli/dev/dev.h"
#include "api/kafka/routes.h"
#include "common/json.h"

static bool load_directory(struct dev *d, const char *dir)
{
    OWNED_MEM char *path = mem_printf("%s/dev.json", dir);
    json_auto_t *saved = json_load_file(path, 0, NULL);
    const char *address = json_get_text(saved, "address"), *region = json_get_text(saved, "region");

    d->dir = saved ? realpath(dir, NULL) : NULL;
    if (!d->dir)
        return false;
    d->cluster = mem_strdup(cli_text(saved, "cluster"));
    d->endpoint = mem_printf("http://%s:%s", address ? address : "127.0.0.1", cli_text(saved, "port"));
    d->region = mem_strdup(region ? region : DEV_DEFAULT_REGION);
    if (address) {
        OWNED_MEM char *routes = dev_path(d, "routes");

        routes_add(routes);
    }
    return true;
}

void dev_set_client_defaults(void)
{
    const char *dir = dev_get_variable("DATA_DIR");
    struct dev d = { .lock_fd = -1 };

    if (dir && load_directory(&d, dir)) {
        OWNED_MEM char *credentials = dev_path(&d, "credentials");

        setenv("KLAMM_ENDPOINT", d.endpoint, true);
        setenv("AWS_DEFAULT_REGION", d.region, false);
        setenv("AWS_SHARED_CREDENTIALS_FILE", credentials, false);
    }
    dev_done(&d);
}

int dev_attach(struct dev *d)
{
    const char *given = args_get(d->cli->args, "data-dir"), *variable = dev_get_variable("DATA_DIR"),
               *dir = given ? given : variable ? variable : "var/dev";

    if (!load_directory(d, dir))
        return cli_fail(CLI_USAGE,
                        "--data-dir: %s is not a `klamm dev` data directory; start `klamm dev` first", dir);
    return dev_connect(d);
}

/* Other clusters do not count: an experiment that fails is no reason to restart the container. */
int dev_check_health(struct dev *d)
{
    json_auto_t *clusters = NULL;
    json_t *cluster;
    size_t i;

    if (!dev_is_ready(d))
        return cli_fail(CLI_REFUSED, "`klamm dev` is not running in %s, or is still starting", d->dir);
    if (cli_call_pages(d->cli, "/klamm/v1/health", "clusters", &clusters))
        return CLI_REFUSED;
    json_array_foreach (clusters, i, cluster) {
        if (!json_has_text(cluster, "clusterName", d->cluster) || json_has_text(cluster, "state", "DELETING"))
            continue;
        if (json_has_text(cluster, "severity", "CRITICAL") || !json_get_int(cluster, "brokersRunning"))
            return cli_fail(CLI_REFUSED, "cluster %s is not healthy; see `klamm health`", d->cluster);
    }
    puts("klamm is up");
    return CLI_OK;
}
