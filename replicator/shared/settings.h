/* settings - a spec with everything that is derived from it. Immutable, and shared by all threads. */
#ifndef KLAMM_REPLICATOR_SHARED_SETTINGS_H
#define KLAMM_REPLICATOR_SHARED_SETTINGS_H

#include <stdatomic.h>

#include "api/kafka/cluster.h"
#include "api/replicator/bootstrap.h"
#include "api/replicator/names.h"

struct side_settings {
    struct endpoint *bootstrap;
    size_t bootstrap_n;           /* at least 1 */
    struct kf_security *security; /* never NULL */
};

struct settings {
    atomic_int references;
    json_t *document;
    struct replicator_spec spec;
    struct side_settings sides[REPLICATOR_SIDES];
    struct replicator_filter *topics, *groups;
    struct replicator_filter *cutover_topics, *cutover_groups; /* NULL: absent */
    char *state_topic;
};

/* Takes a reference to `document`. ERR_INVALID says what is wrong, such as a key that does not match its
 * certificate. */
err_t settings_new(json_t *document, struct settings **ret, struct why *reterr);
struct settings *settings_ref(struct settings *s);
/* Drops a reference. NULL is fine; returns NULL. */
struct settings *settings_free(struct settings *s);

/* Whether the cutover includes the producers of the source topic. */
bool settings_switches_topic(const struct settings *s, struct str topic);

/* Points a thread's clients of the two clusters at `s`, which must outlive their use. `previous` is what they
 * used so far, or NULL to create them. A client keeps its connections unless its cluster has changed. */
void settings_configure_sessions(const struct settings *s, const struct settings *previous,
                                 struct kf_cluster *sessions[REPLICATOR_SIDES]);

#endif
