#include "controlplane/fleet/replicas/verification_result.h"

#include "api/agent/replicas.h"
#include "common/buf.h"
#include "common/mem.h"

static const char *const count_names[PROBLEM_KINDS] = {
    "damagedReplicas",      "offlineReplicas",     "differingReplicas",
    "recoveringPartitions", "restoringPartitions", "lostObjects",
};

struct totals {
    int64_t bytes_done, bytes_total, bytes_uncompared, repairs, problems[PROBLEM_KINDS];
    int open_count, unknown_count;
};

static bool has_problems(const struct totals *t)
{
    for (int i = 0; i < PROBLEM_KINDS; i++)
        if (t->problems[i])
            return true;
    return false;
}

static const char *judge_totals(const struct totals *t)
{
    if (t->open_count)
        return "running";
    if (has_problems(t))
        return "problems";
    return t->unknown_count || t->bytes_uncompared ? "unknown" : "ok";
}

static void add_progress(struct totals *t, const struct verify_progress *p)
{
    t->bytes_done += p->bytes_done;
    t->bytes_total += p->bytes_total;
    t->bytes_uncompared += p->bytes_uncompared;
    t->repairs += p->repairs;
    t->open_count += !verify_progress_is_over(p);
    t->unknown_count += p->state == VERIFY_UNKNOWN;
    for (int i = 0; i < PROBLEM_KINDS; i++)
        t->problems[i] += replica_problems_count(p->problems, i);
}

static json_t *encode_totals(const struct totals *t, bool are_counts_known)
{
    json_t *o = json_pack("{ss sI sI sI sI}", "state", judge_totals(t), "bytesChecked",
                          (json_int_t)t->bytes_done, "bytesTotal", (json_int_t)t->bytes_total,
                          "bytesUncompared", (json_int_t)t->bytes_uncompared, "repairs",
                          (json_int_t)t->repairs);

    for (int i = 0; i < PROBLEM_KINDS; i++)
        json_object_set_new(o, count_names[i], are_counts_known ? json_integer(t->problems[i]) : json_null());
    return o;
}

static json_t *encode_broker(const json_t *entry, const struct verify_progress *p)
{
    json_t *o = json_pack("{sO sO}", "brokerId", json_object_get(entry, "brokerId"), "node",
                          json_object_get(entry, "node"));
    struct totals own = { 0 };

    add_progress(&own, p);
    json_object_update_new(o, encode_totals(&own, p->state == VERIFY_FINISHED));
    if (p->state == VERIFY_UNKNOWN)
        json_object_set_new(o, "reason", json_string(p->reason));
    else if (p->state == VERIFY_FINISHED && p->bytes_uncompared)
        json_object_set_new(
            o, "reason",
            json_sprintf(
                "%lld bytes were not compared, because they could not be fetched from any other replica, or "
                "from the object store",
                (long long)p->bytes_uncompared));
    if (p->problems)
        json_object_set_new(o, "problems", json_deep_copy(json_object_get(p->problems, "replicas")));
    return o;
}

static const char *choose_plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

static void print_size(int64_t bytes, struct buf *ret)
{
    static const char *const units[] = { "KiB", "MiB", "GiB", "TiB" };
    double size = (double)bytes / 1024;
    size_t unit = 0;

    for (; size >= 1024 && unit + 1 < ARRAY_LEN(units); unit++)
        size /= 1024;
    if (bytes < 1024)
        buf_printf(ret, "%lld bytes", (long long)bytes);
    else
        buf_printf(ret, "%.1f %s", size, units[unit]);
}

static void write_message(const struct totals *t, size_t broker_count, struct buf *ret)
{
    if (t->open_count) {
        buf_printf(ret, "Verification has finished on %zu of %zu brokers.",
                   broker_count - (size_t)t->open_count, broker_count);
        return;
    }
    buf_printf(ret, "Checked ");
    print_size(t->bytes_done, ret);
    buf_printf(ret, " and made %lld repair%s.", (long long)t->repairs, choose_plural(t->repairs));
    for (int i = 0; i < PROBLEM_KINDS; i++)
        if (t->problems[i])
            buf_printf(ret, " %lld %s%s %s.", (long long)t->problems[i], replica_problem_noun(i),
                       t->problems[i] == 1 ? " is" : "s are", replica_problem_phrase(i));
    if (t->unknown_count)
        buf_printf(ret, " The state of %d broker%s is unknown.", t->unknown_count,
                   choose_plural(t->unknown_count));
    if (t->bytes_uncompared)
        buf_printf(ret, " %lld bytes could not be compared with another replica, or read from the store.",
                   (long long)t->bytes_uncompared);
    if (!has_problems(t) && !t->unknown_count && !t->bytes_uncompared)
        buf_printf(ret, " All replicas are intact.");
}

json_t *verification_result_new(int64_t id, const json_t *brokers)
{
    json_t *items = json_array(), *result = json_pack("{sI}", "id", (json_int_t)id);
    OWNED_BUF message = { 0 };
    struct totals all = { 0 };

    for (size_t i = 0; i < json_array_size(brokers); i++) {
        const json_t *entry = json_array_get(brokers, i);
        struct verify_progress progress;

        if (!verify_progress_decode(json_object_get(entry, "progress"), &progress))
            verify_progress_give_up(&progress, "the agent's report is malformed");
        add_progress(&all, &progress);
        json_array_append_new(items, encode_broker(entry, &progress));
        verify_progress_done(&progress);
    }
    write_message(&all, json_array_size(brokers), &message);
    json_object_update_new(result, encode_totals(&all, true));
    json_object_update_new(result, json_pack("{sb si ss so}", "over", !all.open_count, "unknownBrokers",
                                             all.unknown_count, "message", buf_text(&message), "brokers",
                                             items));
    return result;
}
