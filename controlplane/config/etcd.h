/* etcd - the section `etcd` of klammd.yaml. */
#ifndef KLAMM_CONTROLPLANE_CONFIG_ETCD_H
#define KLAMM_CONTROLPLANE_CONFIG_ETCD_H

#include <jansson.h>
#include <stdint.h>

#include "common/err.h"

enum { ETCD_ENDPOINTS_MAX = 9, ETCD_NAME_MAX = 63 };

/* An absent setting is NULL. Paths are resolved, and neither an endpoint nor the prefix ends with '/'. */
struct etcd_config {
    char *endpoints[ETCD_ENDPOINTS_MAX];
    unsigned endpoints_n; /* 0: this klammd runs alone */
    char *ca_file, *cert_file, *key_file;
    char *prefix;
    char *name;    /* of this klammd */
    char *address; /* at which agents and the other klammds reach it; NULL: its listeners' addresses */
    int64_t lease_s;
    bool has_strict_unlock;
};

/* `section` may be NULL. Call etcd_config_done even after a failure. */
err_t etcd_config_read(struct etcd_config *ret, const json_t *section, const char *config_path,
                       struct why *reterr);
void etcd_config_done(struct etcd_config *c);

/* Returns all of klammd.yaml except the settings that may differ between machines, in a canonical form. The
 * caller frees it. */
char *etcd_config_print_shared(const json_t *root);

#endif
