#include "agent/report/link.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "agent/report/http.h"
#include "agent/report/leader_watch.h"
#include "agent/report/link_identities.h"
#include "agent/report/link_loan.h"
#include "agent/report/link_policy.h"
#include "agent/report/link_unlock.h"
#include "agent/report/lookout.h"
#include "agent/report/pki.h"
#include "agent/report/revocations.h"
#include "agent/report/servers.h"
#include "api/agent/admin.h"
#include "api/agent/heartbeat.h"
#include "api/agent/leader.h"
#include "api/agent/messages.h"
#include "api/agent/objects.h"
#include "api/agent/tasks.h"
#include "api/agent/unlock.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/hex.h"
#include "common/json.h"
#include "common/log.h"
#include "common/rng.h"

enum {
    WAIT_MS_MIN = 50, WAIT_MS_MAX = 3000, REPORT_TIMEOUT_S = 10,
    POLL_TIMEOUT_S = AGENT_POLL_MS / 1000 + 15,
    BETWEEN_MS = 200, /* the loop has as long for the report that follows an answer */
    QUIET_S = 3,      /* without a report the reporter's connection goes */
    RENEW_LOOK_S = 60,
    BORROW_TIMEOUT_S = 1, /* the next heartbeat must not be late */
};

enum { INSTANCE_BYTES = 8 };
_Static_assert(2 * INSTANCE_BYTES <= AGENT_INSTANCE_MAX, "an instance must fit its message");

struct link {
    struct link_options o;
    struct servers *servers;
    struct lookout *lookout;
    struct leader_watch *watch; /* of the poller; NULL until a klammd reports a term */
    atomic_uint moves;          /* counts the moves to a new leader, which end all calls and pauses */
    char *ca, *key, *certificate;
    pthread_t poller, reporter;
    struct http_client *poll, *post; /* of the two threads */
    struct link_loan loan;           /* of `poll` */
    struct link_identities *identities; /* of the poller */
    atomic_bool stop, is_failing;
    atomic_uint identity;  /* counts the certificates of this run */
    /* Of the reporter. When its certificate ends, the wall clock says; how long to wait, the
     * monotonic one. */
    struct pki_validity validity;
    uint32_t random; /* sets this agent's renewal apart from others' */
    int64_t renew_not_before_ms;
    pthread_mutex_t lock;  /* guards what follows */
    pthread_cond_t changed;
    json_t *legacy;        /* link_describe */
    bool is_legacy_new;    /* it has changed since the last poll began */
    bool needs_identities;
    json_t *report;        /* the newest, not yet taken by a thread that sends it */
    int64_t made, taken;   /* reports so far */
    bool between;          /* no poll waits: the poller sends the report, over its own connection */
    struct loop_task take; /* hands `given` to the loop; posted when `given` was NULL */
    json_t *revocations;   /* of the poller's thread: revocations.h */
    json_t *lists;         /* of the poller's thread: link_policy.h */
    bool sends_sealed;     /* of the poller's thread: klammd needs the whole record of revocations */
    json_t *last_report;   /* the newest that a thread has taken */
    struct loop_task ask;  /* asks the loop for a report */
    bool is_asking;        /* `ask` is posted */
    json_t *given;         /* the newest answer to a poll */
    bool removed;          /* `given` says that the node was removed: the last of all */
    char instance[2 * INSTANCE_BYTES + 1]; /* tells this run of the agent from any other */
};

/* For `changed`, which waits by the monotonic clock: the other one is set. */
static struct timespec in_ms(int64_t ms)
{
    struct timespec at;
    int64_t ns;

    clock_gettime(CLOCK_MONOTONIC, &at);
    ns = at.tv_nsec + ms * 1000000;
    at.tv_sec += ns / 1000000000;
    at.tv_nsec = ns % 1000000000;
    return at;
}

/* Sleeps, or until the link stops, or there have been more than `moves`. */
static void wait_a_while(struct link *l, unsigned moves, int64_t *ms)
{
    struct timespec until;
    uint32_t random;

    rng_system(&random, sizeof(random));
    *ms = backoff_next_ms(*ms, WAIT_MS_MIN, WAIT_MS_MAX);
    until = in_ms(backoff_add_jitter(*ms, *ms / 4, random));
    pthread_mutex_lock(&l->lock);
    while (!atomic_load(&l->stop) && atomic_load(&l->moves) == moves &&
           pthread_cond_timedwait(&l->changed, &l->lock, &until) != ETIMEDOUT)
        ;
    pthread_mutex_unlock(&l->lock);
    if (atomic_load(&l->moves) != moves)
        *ms = 0;
}

static void move_to_leader(void *ctx)
{
    struct link *l = ctx;

    pthread_mutex_lock(&l->lock);
    atomic_fetch_add(&l->moves, 1);
    pthread_cond_broadcast(&l->changed);
    http_wake(l->poll);
    http_wake(l->post);
    pthread_mutex_unlock(&l->lock);
}

static struct http_call call_of(struct link *l, const char *url, long timeout_s)
{
    return (struct http_call){ .url = url, .ca_file = l->ca, .key_file = l->key,
                               .certificate_file = l->certificate, .timeout_s = timeout_s, .stop = &l->stop };
}

/* Returns a call to the current server, which a move breaks off. The caller frees `*ret_url`. */
static struct http_call call_current(struct link *l, const char *path, long timeout_s, char **ret_url,
                                     unsigned *ret_at)
{
    unsigned moves = atomic_load(&l->moves); /* first, so that no move is missed */
    struct http_call call;

    *ret_url = servers_url(l->servers, path, ret_at);
    call = call_of(l, *ret_url, timeout_s);
    call.moves = &l->moves;
    call.moves_seen = moves;
    return call;
}

/* On the loop's thread. */
static void take(struct loop_task *t)
{
    struct link *l = container_of(t, struct link, take);
    const char *message;
    json_t *answer;
    bool removed;

    pthread_mutex_lock(&l->lock);
    answer = l->given;
    removed = l->removed;
    l->given = NULL;
    pthread_mutex_unlock(&l->lock);
    message = json_string_value(json_object_get(answer, "message"));
    if (removed)
        l->o.removed(l->o.ctx, message ? message : "klammd gave no reason");
    else if (!atomic_load(&l->stop))
        (json_object_get(answer, "revision") ? l->o.wanted : l->o.keys)(l->o.ctx, answer);
    json_decref(answer);
}

static void give(struct link *l, json_t *answer, bool removed)
{
    bool first;

    pthread_mutex_lock(&l->lock);
    first = !l->given;
    json_decref(l->given);
    l->given = answer;
    l->removed = removed;
    pthread_mutex_unlock(&l->lock);
    if (first)
        loop_post(l->o.loop, &l->take);
}

/* Failures that go on are logged once, at their beginning. */
static void note(bool *failing, bool failed, const char *event, const char *reason)
{
    if (failed && !*failing)
        log_event(LOG_WARN, event, "reason=\"%s\"", reason);
    if (!failed && *failing)
        log_event(LOG_INFO, event, "reason=over");
    *failing = failed;
}

/* A report on its way. */
struct taken {
    json_t *report; /* NULL: there is none */
    int64_t made;   /* as many there were when it was the newest */
};

/* The lock is held. Numbered in the order in which they were made, whoever sends them. */
static struct taken take_report(struct link *l)
{
    struct taken t = { l->report, l->made };

    l->report = NULL;
    if (!t.report)
        return t;
    json_decref(l->last_report);
    l->last_report = json_deep_copy(t.report);
    json_object_set_new(t.report, "instance", json_string(l->instance));
    json_object_set_new(t.report, "installation", json_string(l->o.installation));
    json_object_set_new(t.report, "report", json_integer(++l->taken));
    servers_tell(l->servers, t.report);
    return t;
}

/* Until the certificate is due, 0: it is. One that is not valid yet was made while a clock was
 * ahead. */
static int64_t due_in_ms(const struct link *l)
{
    int64_t now_s = time(NULL), pause_ms = l->renew_not_before_ms - clock_mono_ms();
    int64_t at_s =
        now_s < l->validity.not_before_s ? now_s : pki_renew_at_s(&l->validity, l->random);
    int64_t ms = at_s > now_s ? (at_s - now_s) * 1000 : 0;

    return ms > pause_ms ? ms : pause_ms;
}

/* The reporter's next; none when it is quiet, when it is time to look at the certificate, or when the link
 * stops. (Clocks are set: it is looked at once a minute.) */
static struct taken next_report(struct link *l)
{
    int64_t ms = (http_is_open(l->post) ? QUIET_S : RENEW_LOOK_S) * 1000, due_ms = due_in_ms(l);
    struct timespec until = in_ms(due_ms < ms ? due_ms : ms);
    struct taken t = { 0 };
    int late = 0;

    pthread_mutex_lock(&l->lock);
    while ((!l->report || l->between) && !atomic_load(&l->stop) && !late)
        late = pthread_cond_timedwait(&l->changed, &l->lock, &until);
    if (!l->between)
        t = take_report(l);
    pthread_mutex_unlock(&l->lock);
    return t;
}

/* Back into the mailbox unless there is, or was, a newer one. */
static void put_back(struct link *l, const struct taken *t)
{
    pthread_mutex_lock(&l->lock);
    if (l->made == t->made && !l->report)
        l->report = json_incref(t->report);
    pthread_mutex_unlock(&l->lock);
}

/* One call by the thread that owns `c`; an answer that is not 200 is ERR_INVALID. The caller owns `*ret`. */
static err_t post(struct link *l, struct http_client *c, const char *path, const json_t *body, json_t **ret,
                  struct why *reterr)
{
    unsigned at;
    OWNED_MEM char *url = NULL;
    struct http_call call = call_current(l, path, REPORT_TIMEOUT_S, &url, &at);
    long status;
    err_t e;

    call.identity = atomic_load(&l->identity);
    e = http_post(c, &call, body, &status, ret, reterr);
    if (!e && status != 200)
        e = why(reterr, ERR_INVALID, "klammd returned HTTP status %ld", status);
    return e;
}

err_t link_post(struct link *l, struct http_client *c, const atomic_bool *stop, const char *path,
                bool can_wait, json_t *body, long *ret_status, json_t **ret, struct why *reterr)
{
    bool has_borrowed = can_wait && !http_is_open(c) && link_loan_borrow(&l->loan, stop);
    unsigned at;
    OWNED_MEM char *url = NULL;
    struct http_call call = call_current(l, path, BORROW_TIMEOUT_S, &url, &at);
    err_t e;

    call.stop = stop;
    call.identity = atomic_load(&l->identity);
    json_object_set_new(body, "installation", json_string(l->o.installation));
    servers_tell(l->servers, body);
    if (has_borrowed) {
        e = http_post(l->poll, &call, body, ret_status, ret, reterr);
        link_loan_return(&l->loan);
        if (e != ERR_TIMEOUT)
            return e;
    }
    call.timeout_s = REPORT_TIMEOUT_S;
    return http_post(c, &call, body, ret_status, ret, reterr);
}

/* Ends `t`; what klammd has not taken is in the mailbox again. */
static err_t post_report(struct link *l, struct http_client *c, struct taken *t, struct why *reterr)
{
    json_t *answer = NULL;
    err_t e = post(l, c, "/agent/v1/report", t->report, &answer, reterr);

    json_decref(answer);
    if (e)
        put_back(l, t);
    json_decref(t->report);
    return e;
}

/* On the loop's thread. */
static void ask_loop(struct loop_task *t)
{
    struct link *l = container_of(t, struct link, ask);

    pthread_mutex_lock(&l->lock);
    l->is_asking = false;
    pthread_mutex_unlock(&l->lock);
    if (!atomic_load(&l->stop))
        l->o.unchanged(l->o.ctx);
}

/* An answer is given to the loop, which makes a report of it at once: that goes over the poll's own
 * connection. So an agent with nothing else to tell has one. The reporter sends what comes later, or what
 * could not be sent here, and says why.
 *
 * `answer` is NULL after a heartbeat; the report is then sent only if it differs, or if the reporter has sent
 * one since report number `*taken`. Returns the report if it is the same as the one before, or NULL. */
static json_t *give_and_report(struct link *l, json_t *answer, int64_t *taken)
{
    struct timespec until = in_ms(BETWEEN_MS);
    struct taken t = { 0 };
    struct why reason;
    json_t *same = NULL;
    int64_t made;
    int late = 0;

    pthread_mutex_lock(&l->lock);
    l->between = true;
    made = l->made;
    if (!answer && !l->is_asking)
        loop_post(l->o.loop, &l->ask);
    l->is_asking |= !answer;
    pthread_mutex_unlock(&l->lock);
    if (answer)
        give(l, answer, false);
    pthread_mutex_lock(&l->lock);
    while (l->made == made && !atomic_load(&l->stop) && !late)
        late = pthread_cond_timedwait(&l->changed, &l->lock, &until);
    if (!late && (answer || l->taken == *taken) && heartbeat_is_same_report(l->last_report, l->report))
        same = json_deep_copy(l->report);
    if (same && !answer) {
        json_decref(l->report);
        l->report = NULL;
    }
    t = take_report(l);
    *taken = l->taken;
    pthread_mutex_unlock(&l->lock);
    if (t.report && post_report(l, l->poll, &t, &reason)) {
        json_decref(same);
        same = NULL;
    }
    pthread_mutex_lock(&l->lock);
    l->between = false;
    pthread_cond_broadcast(&l->changed);
    pthread_mutex_unlock(&l->lock);
    return same;
}

/* Whoever stops the link wakes the clients. */
static void hang_up(struct link *l, struct http_client *c)
{
    pthread_mutex_lock(&l->lock);
    http_hang_up(c);
    pthread_mutex_unlock(&l->lock);
}

/* Returns all of a poll but its revision. */
static json_t *describe_agent(struct link *l)
{
    json_t *body = json_pack("{s:s, s:s, s:s, s:b, s:b, s:b}", "instance", l->instance, "installation",
                             l->o.installation, "zone", l->o.zone, "proves", 1, "examines", 1, "transfers",
                             1);
    json_t *revocations = json_copy(l->revocations);
    char trusts[65];

    pki_hash_trust(l->o.identity_dir, trusts);
    json_object_set_new(body, "trusts", json_string(trusts));
    json_object_set_new(body, "administers", json_integer(ADMIN_OPERATIONS));
    json_object_set_new(body, "verifies", json_true());
    json_object_set_new(body, "logs", json_true());
    json_object_set_new(body, "objectStore", json_true());
    json_object_set_new(body, OBJECTS_S3_OPTIONS, json_true());
    json_object_set_new(body, OBJECTS_RESTORE_OPTIONS, json_true());
    task_kinds_each(kind) {
        OWNED_MEM char *program = task_locate_program(kind, l->o.broker_program);

        if (access(program, X_OK) == 0)
            json_object_set_new(body, kind->plural, json_true());
    }
    json_object_set_new(body, "identities", link_identities_request(l->identities));
    pthread_mutex_lock(&l->lock);
    json_object_set_new(body, "legacy", json_deep_copy(l->legacy));
    pthread_mutex_unlock(&l->lock);
    if (!l->sends_sealed)
        json_object_del(revocations, "sealed");
    json_object_set_new(body, "revocations", revocations);
    json_object_set_new(body, "firewallSources", link_policy_list_names(l->lists));
    /* klammd ignores this, but a renewal then ends the heartbeats, and it sees the new certificate. */
    json_object_set_new(body, "certificates", json_integer(atomic_load(&l->identity)));
    servers_tell(l->servers, body);
    return body;
}

static err_t send_poll(struct link *l, const struct http_call *call, json_t *description, int64_t revision,
                       json_t **ret, long *ret_status, struct why *reterr)
{
    json_auto_t *body = json_copy(description);
    bool has_omitted = !l->sends_sealed && json_object_get(l->revocations, "sealed");
    err_t e;

    pthread_mutex_lock(&l->lock);
    if (l->is_legacy_new) /* the same revision of the files now has another form */
        revision = -1;
    l->is_legacy_new = false;
    pthread_mutex_unlock(&l->lock);
    json_object_set_new(body, "revision", json_integer(revision));
    servers_add_position(l->servers, body);
    e = http_post(l->poll, call, body, ret_status, ret, reterr);
    if (e || (*ret_status != 200 && *ret_status != HEARTBEAT_STATUS_NEEDS_SEALED))
        return e;
    /* An older klammd that was restored has not asked, and its answer may bring revoked access back. */
    l->sends_sealed = !json_get_int(*ret, "heartbeat");
    return has_omitted && l->sends_sealed ? ERR_AGAIN : ERR_OK;
}

/* The keys must not displace an answer that the loop has not taken yet. */
static void fetch_keys(struct link *l)
{
    json_auto_t *request = NULL, *answer = NULL;

    pthread_mutex_lock(&l->lock);
    request = l->given ? NULL : link_unlock_make_request(l->report ? l->report : l->last_report);
    pthread_mutex_unlock(&l->lock);
    if (!request)
        return;
    json_object_set_new(request, "installation", json_string(l->o.installation));
    servers_tell(l->servers, request);
    if (!post(l, l->poll, UNLOCK_PATH, request, &answer, NULL) && json_object_get(answer, "keys"))
        give(l, json_incref(answer), false);
}

/* One poll. ERR_OK: `*ret` says what is wanted, or (`*ret_status`) that the node was removed. ERR_AGAIN: poll
 * again at once. If the server fails or has been replaced, the next poll goes to the next server. */
static err_t poll_once(struct link *l, json_t *description, int64_t revision, json_t **ret, long *ret_status,
                       struct why *reterr)
{
    unsigned at;
    OWNED_MEM char *url = NULL;
    struct http_call call = call_current(l, "/agent/v1/poll", POLL_TIMEOUT_S, &url, &at);
    err_t e;

    call.identity = atomic_load(&l->identity);
    e = send_poll(l, &call, description, revision, ret, ret_status, reterr);
    if (!e && *ret_status == LEADER_STATUS_ELSEWHERE && servers_follow_leader(l->servers, *ret)) {
        move_to_leader(l);
        return ERR_CLOSED;
    }
    if (!e && json_get_bool(*ret, UNLOCK_OFFER))
        fetch_keys(l);
    if (!e && *ret_status != AGENT_STATUS_REMOVED &&
        (*ret_status != 200 || !json_is_integer(json_object_get(*ret, "revision"))))
        e = why(reterr, ERR_INVALID, "klammd returned HTTP status %ld", *ret_status);
    if (!e && !servers_heard(l->servers, *ret))
        e = why(reterr, ERR_STALE,
                "the klammd at %s has been replaced by a new leader, or by another klammd that was restored "
                "from a backup",
                url);
    if (e == ERR_OK || e == ERR_CLOSED || e == ERR_AGAIN)
        return e;
    if (servers_failed(l->servers, at) || e == ERR_STALE)
        hang_up(l, l->poll); /* the name may lead to another machine by now */
    return e;
}

/* Removes the identities from the answer and stores them. Errors are those of link_identities_take. */
static err_t take_identities(struct link *l, json_t *answer, struct why *reterr)
{
    const json_t *update = json_object_get(answer, "identities");
    bool is_needed;
    err_t e;

    if (update) {
        e = link_identities_take(l->identities, update, reterr);
        json_object_del(answer, "identities");
        return e;
    }
    pthread_mutex_lock(&l->lock);
    is_needed = l->needs_identities || l->given;
    pthread_mutex_unlock(&l->lock);
    if (!is_needed)
        link_identities_drop(l->identities);
    return ERR_OK;
}

/* Asks for a new certificate of the same key and puts it in the old one's place. */
static err_t renew(struct link *l, struct http_client *c, struct why *reterr)
{
    OWNED_MEM char *csr = NULL;
    json_t *body, *answer = NULL;
    const char *certificate;
    err_t e = pki_request(l->o.identity_dir, l->o.name, &csr, reterr);

    if (e)
        return e;
    body = json_pack("{s:s}", "csr", csr);
    e = post(l, c, "/agent/v1/renew", body, &answer, reterr);
    json_decref(body);
    certificate = json_string_value(json_object_get(answer, "certificate"));
    if (!e)
        e = pki_keep(l->o.identity_dir, certificate ? certificate : "", reterr);
    json_decref(answer);
    if (!e)
        atomic_fetch_add(&l->identity, 1);
    return e;
}

/* Follows a rotation of klammd's CA. The next poll reports the result; a failure is retried after it. */
static void follow_rotation(struct link *l, const json_t *trust)
{
    const char *bundle = json_string_value(json_object_get(trust, "bundle"));
    struct why reason;

    if (bundle && (pki_follow_rotation(l->o.identity_dir, bundle, &reason) ||
                   (json_is_true(json_object_get(trust, "renew")) && renew(l, l->poll, &reason))))
        log_event(LOG_WARN, "ca_rotation_failing", "reason=\"%s\"", reason.text);
}

static void watch_for_new_leaders(struct link *l)
{
    struct http_call call = call_of(l, NULL, 0);

    if (!l->watch && servers_get_term(l->servers))
        l->watch = leader_watch_start(l->servers, &call, &l->identity, move_to_leader, l);
}

/* Returns whether klammd has answered that nothing has changed. Takes over `heartbeat`. */
static bool send_heartbeat(struct link *l, json_t *heartbeat)
{
    unsigned at;
    OWNED_MEM char *url = NULL;
    struct http_call call = call_current(l, HEARTBEAT_PATH, POLL_TIMEOUT_S, &url, &at);
    json_auto_t *answer = NULL;
    long status;
    err_t e;

    call.identity = atomic_load(&l->identity);
    e = http_post(l->poll, &call, heartbeat, &status, &answer, NULL);
    json_decref(heartbeat);
    if (e && e != ERR_CLOSED && servers_failed(l->servers, at))
        hang_up(l, l->poll);
    return !e && status == 200 && json_is_object(answer) && !json_object_size(answer);
}

/* Delivers an answer, and then sends heartbeats for as long as they can stand for reports and polls. */
static void deliver_answer(struct link *l, json_t *answer, const json_t *description, unsigned changes)
{
    json_int_t tag = json_get_int(answer, "heartbeat");
    int64_t taken = 0;
    json_t *report = give_and_report(l, answer, &taken), *before = json_incref(report);

    while (tag && report && servers_changes(l->servers) == changes) {
        json_auto_t *current = describe_agent(l);

        if (!heartbeat_is_same_poll(description, current))
            break;
        link_loan_offer(&l->loan, true);
        if (!send_heartbeat(l, heartbeat_encode(tag, before, report)))
            break;
        link_loan_lend(&l->loan);
        json_decref(before);
        before = report;
        report = give_and_report(l, NULL, &taken);
    }
    link_loan_offer(&l->loan, false);
    json_decref(before);
    json_decref(report);
}

static void *poll_for_ever(void *ctx)
{
    struct link *l = ctx;
    int64_t revision = -1, wait_ms = 0;
    unsigned changes = 0;
    bool failing = false;

    l->identities = link_identities_new(fs_posix(), l->o.data_dir);
    l->revocations = revocations_load(l->o.identity_dir);
    while (!atomic_load(&l->stop)) {
        json_auto_t *description = describe_agent(l);
        json_t *answer = NULL;
        struct why reason = { "" };
        unsigned moves = atomic_load(&l->moves);
        long status;
        err_t e;

        if (servers_changes(l->servers) != changes) {
            revision = -1; /* another klammd may have the same number for something else */
            lookout_soon(l->lookout);
        }
        changes = servers_changes(l->servers);
        e = poll_once(l, description, revision, &answer, &status, &reason);
        watch_for_new_leaders(l);
        if (!e && status == AGENT_STATUS_REMOVED) {
            give(l, answer, true);
            break;
        }
        atomic_store(&l->is_failing, e && e != ERR_AGAIN);
        if (!e || e == ERR_AGAIN)
            revision = -1; /* if this answer is not used, the next poll must not wait */
        if (!e)
            e = take_identities(l, answer, &reason);
        if (e == ERR_AGAIN) {
            json_decref(answer);
            continue;
        }
        note(&failing, e && e != ERR_CLOSED, "poll_failing", reason.text);
        if (e) {
            json_decref(answer);
            wait_a_while(l, moves, &wait_ms);
            continue;
        }
        wait_ms = 0;
        revision = json_integer_value(json_object_get(answer, "revision"));
        revocations_take(l->o.identity_dir, answer, &l->revocations);
        follow_rotation(l, json_object_get(answer, "trust"));
        link_policy_complete(answer, &l->lists);
        deliver_answer(l, answer, description, changes);
    }
    leader_watch_stop(l->watch);
    json_decref(l->revocations);
    json_decref(l->lists);
    return NULL;
}

/* Reads what is there, and when to look at it again at the earliest. */
static void plan_renewal(struct link *l)
{
    struct why reason;

    if (pki_validity(l->o.identity_dir, &l->validity, &reason)) {
        log_event(LOG_ERROR, "certificate_unreadable", "reason=\"%s\"", reason.text);
        l->renew_not_before_ms = clock_mono_ms() + RENEW_LOOK_S * 1000;
    }
}

static void renew_when_due(struct link *l, bool *failing)
{
    struct why reason = { "" };
    err_t e;

    if (due_in_ms(l) > 0)
        return;
    e = renew(l, l->post, &reason);
    note(failing, e && e != ERR_CLOSED, "renewal_failing", reason.text);
    l->renew_not_before_ms = clock_mono_ms() + pki_retry_s(&l->validity) * 1000;
    if (e)
        return;
    plan_renewal(l);
    log_event(LOG_INFO, "certificate_renewed", "next_in_s=%lld", (long long)due_in_ms(l) / 1000);
}

static void send_report(struct link *l, struct taken *t, int64_t *wait_ms, bool *failing)
{
    struct why reason = { "" };
    unsigned moves = atomic_load(&l->moves);
    err_t e = post_report(l, l->post, t, &reason);

    note(failing, e && e != ERR_CLOSED, "report_failing", reason.text);
    if (e)
        wait_a_while(l, moves, wait_ms);
    else
        *wait_ms = 0;
}

static void *report_for_ever(void *ctx)
{
    struct link *l = ctx;
    int64_t wait_ms = 0;
    bool failing = false, renewal_failing = false;

    plan_renewal(l);
    while (!atomic_load(&l->stop)) {
        struct taken t;

        renew_when_due(l, &renewal_failing);
        t = next_report(l);
        if (t.report)
            send_report(l, &t, &wait_ms, &failing);
        else
            hang_up(l, l->post); /* klammd keeps 20 KiB for a connection */
    }
    return NULL;
}

err_t link_start(const struct link_options *o, struct link **ret, struct why *reterr)
{
    struct link *l = mem_new(struct link);
    uint8_t instance[INSTANCE_BYTES];
    pthread_condattr_t attributes;
    struct http_call call;
    err_t e = servers_new(o->server, o->identity_dir, &l->servers, reterr);

    if (e) {
        mem_free(l);
        return e;
    }
    l->o = *o;
    l->legacy = o->legacy;
    l->needs_identities = o->needs_identities;
    rng_system(instance, sizeof(instance));
    hex_encode(instance, INSTANCE_BYTES, l->instance);
    l->ca = mem_printf("%s/ca.crt", o->identity_dir);
    l->key = mem_printf("%s/agent.key", o->identity_dir);
    l->certificate = mem_printf("%s/agent.crt", o->identity_dir);
    call = call_of(l, NULL, 0);
    l->poll = http_new();
    l->post = http_new();
    l->loan = (struct link_loan)LINK_LOAN_INIT;
    l->take.run = take;
    l->ask.run = ask_loop;
    pthread_mutex_init(&l->lock, NULL);
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&l->changed, &attributes);
    pthread_condattr_destroy(&attributes);
    rng_system(&l->random, sizeof(l->random));
    e = lookout_start(l->servers, &call, &l->lookout, reterr);
    if (e)
        return e;
    if (pthread_create(&l->poller, NULL, poll_for_ever, l) ||
        pthread_create(&l->reporter, NULL, report_for_ever, l))
        return why(reterr, ERR_NOMEM, "cannot start a thread: %s", strerror(errno));
    *ret = l;
    return ERR_OK;
}

struct link *link_stop(struct link *l)
{
    if (!l)
        return NULL;
    pthread_mutex_lock(&l->lock);
    atomic_store(&l->stop, true);
    pthread_cond_broadcast(&l->changed);
    http_wake(l->poll);
    http_wake(l->post);
    pthread_mutex_unlock(&l->lock);
    pthread_join(l->poller, NULL);
    pthread_join(l->reporter, NULL);
    lookout_stop(l->lookout);
    http_free(l->poll);
    http_free(l->post);
    servers_free(l->servers);
    json_decref(l->report);
    json_decref(l->last_report);
    json_decref(l->given);
    json_decref(l->legacy);
    link_identities_free(l->identities);
    pthread_mutex_destroy(&l->lock);
    pthread_cond_destroy(&l->changed);
    mem_free(l->ca);
    mem_free(l->key);
    mem_free(l->certificate);
    mem_free(l);
    return NULL;
}

void link_report(struct link *l, json_t *report)
{
    pthread_mutex_lock(&l->lock);
    json_decref(l->report);
    l->report = report;
    l->made++;
    pthread_cond_broadcast(&l->changed);
    pthread_mutex_unlock(&l->lock);
}

void link_describe(struct link *l, json_t *legacy, bool needs_identities)
{
    pthread_mutex_lock(&l->lock);
    l->is_legacy_new |= !json_equal(l->legacy, legacy);
    json_decref(l->legacy);
    l->legacy = legacy;
    l->needs_identities = needs_identities;
    pthread_mutex_unlock(&l->lock);
}

bool link_is_failing(const struct link *l)
{
    return atomic_load(&l->is_failing);
}
