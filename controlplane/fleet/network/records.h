/* records - the names of brokers, for those who resolve names: two files that are written anew whenever a
 * cluster, a broker or its address has changed.
 *
 *   <names_dir>/hosts   lines of /etc/hosts; dnsmasq reads it by `hostsdir`
 *   <names_dir>/zone    the zone of brokers.domain for BIND, CoreDNS and others; its serial grows
 *
 * Each is old or new, never a mix. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NETWORK_RECORDS_H
#define KLAMM_CONTROLPLANE_FLEET_NETWORK_RECORDS_H

#include "common/buf.h"
#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

struct records {
    uint32_t serial;   /* of the zone as it was written last */
    struct buf hosts;  /* the same of the hosts */
    bool failed;       /* the last time, which was told */
};

/* Writes what has changed; without a domain nothing. What cannot be written is told once and tried again. */
void records_look(struct records *r, struct store *s, const struct config *config, int64_t now_s);
/* Whether the records of the cluster differ from those at the last call. */
bool records_have_changed(const struct config *config, struct cluster *c);
void records_done(struct records *r);

#endif
