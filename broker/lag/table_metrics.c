#include <stdio.h>

#include "broker/lag/table.h"
#include "broker/net/monitoring.h"
#include "common/search.h"

enum { NEXT_SERIAL, LAST_SERIAL, NEXT_PARTITION }; /* in the cursor's `index` */
enum { PARTITION_BYTES, OMITTED_PARTITIONS };      /* in the cursor's `sums` */
enum { NUMBER_TEXT = 12, SAMPLES_PER_PARTITION = 2 };

struct source {
    const struct lag_table *table;
    bool (*is_current)(const void *ctx, const struct lag_row *row);
    const void *ctx;
};

/* The first slot whose serial number is at least `serial`. */
static size_t find_slot(const struct lag_table *t, uint64_t serial)
{
    return SEARCH_LOWER_BOUND(i, t->slots_n, t->slots[i].serial < serial);
}

/* Rows added after the step began are left out: one may replace a row that is already on the page. */
static void put_rows(const struct source *s, void (*put)(const struct lag_row *row, struct metrics *m),
                     struct metrics *m)
{
    const struct lag_table *t = s->table;
    uint64_t *at = m->cursor.index;

    if (!at[NEXT_SERIAL]) {
        at[NEXT_SERIAL] = 1;
        at[LAST_SERIAL] = t->last_serial;
    }
    for (size_t i = find_slot(t, at[NEXT_SERIAL]); i < t->slots_n; i++) {
        const struct lag_slot *slot = &t->slots[i];

        if (slot->serial > at[LAST_SERIAL])
            return;
        if (slot->serial != at[NEXT_SERIAL])
            at[NEXT_PARTITION] = 0;
        if (slot->row && slot->row->published.n && s->is_current(s->ctx, slot->row))
            put(slot->row, m);
        at[NEXT_SERIAL] = slot->serial;
        if (m->paused)
            return;
        at[NEXT_SERIAL]++;
        at[NEXT_PARTITION] = 0;
        if (metrics_pause(m))
            return;
    }
}

/* A negative value is unknown, and has no sample. `name` and `partition` may be NULL. */
static void put_known(const struct lag_row *row, const char *name, const char *partition, double value,
                      struct metrics *m)
{
    const struct metric_label labels[] = { { "groupId", row->group },
                                           { "topic", row->topic },
                                           { "partition", str_of(partition) } };

    if (value >= 0 && name)
        monitoring_value(m, name, labels, partition ? 3 : 2, value);
    else if (value >= 0)
        metrics_sample(m, labels, 2, value);
}

static void put_totals(const struct lag_row *row, struct metrics *m)
{
    put_known(row, "SumOffsetLag", NULL, (double)row->sum, m);
    put_known(row, "MaxOffsetLag", NULL, (double)row->max, m);
    put_known(row, "EstimatedMaxTimeLag", NULL, (double)row->max_ms / 1000, m);
}

static void put_partitions(const struct lag_row *row, struct metrics *m)
{
    size_t bytes = SAMPLES_PER_PARTITION * lag_sample_bytes(row->group, row->topic);
    uint64_t *next = &m->cursor.index[NEXT_PARTITION], *sums = m->cursor.sums;
    char number[NUMBER_TEXT];

    for (int32_t i = 0; i < row->published.n; i++) {
        const struct lag_position *p = &row->published.v[i];

        if ((uint64_t)p->partition < *next)
            continue;
        if (sums[PARTITION_BYTES] + bytes > LAG_PARTITION_BYTES_MAX) {
            sums[OMITTED_PARTITIONS] += (uint64_t)(row->published.n - i);
            return;
        }
        sums[PARTITION_BYTES] += bytes;
        snprintf(number, sizeof(number), "%d", p->partition);
        put_known(row, "OffsetLag", number, (double)p->lag, m);
        put_known(row, "EstimatedTimeLag", number, (double)p->lag_ms / 1000, m);
        *next = (uint64_t)p->partition + 1;
        if (metrics_pause(m))
            return;
    }
}

static void put_rate(const struct lag_row *row, struct metrics *m)
{
    put_known(row, NULL, NULL, row->rate, m);
}

static void put_uncommitted(const struct lag_row *row, struct metrics *m)
{
    if (row->uncommitted_n)
        put_known(row, NULL, NULL, row->uncommitted_n, m);
}

static void put_unknown(const struct lag_row *row, struct metrics *m)
{
    if (row->unknown_n)
        put_known(row, NULL, NULL, row->unknown_n, m);
}

static void put_gauge(const struct source *s, const char *name, const char *help,
                      void (*put)(const struct lag_row *row, struct metrics *m), struct metrics *m)
{
    if (!metrics_step(m))
        return;
    metrics_family(m, name, "gauge", help);
    put_rows(s, put, m);
}

void lag_table_metrics(const struct lag_table *t, bool by_partition,
                       bool (*is_current)(const void *ctx, const struct lag_row *row), const void *ctx,
                       struct metrics *m)
{
    const struct source s = { t, is_current, ctx };

    if (metrics_step(m)) {
        metrics_family(m, "kafka_consumer_group_ConsumerLagMetrics_Value", "untyped",
                       OF_MBEAN("consumer.group:type=ConsumerLagMetrics"));
        put_rows(&s, put_totals, m);
    }
    if (by_partition && metrics_step(m)) {
        put_rows(&s, put_partitions, m);
        metrics_single(m, "klamm_consumer_lag_omitted_partitions", "gauge",
                       "Partitions whose lag series were left out to bound the size of this page",
                       (double)m->cursor.sums[OMITTED_PARTITIONS]);
    }
    put_gauge(&s, "klamm_consumer_group_consumed_records_per_second",
              "Rate at which the group's committed offsets advance", put_rate, m);
    put_gauge(&s, "klamm_consumer_group_uncommitted_partitions",
              "Partitions that the group consumes but has no committed offset for", put_uncommitted, m);
    put_gauge(&s, "klamm_consumer_group_unknown_lag_partitions",
              "Partitions whose leader did not report the group's lag", put_unknown, m);
    if (metrics_step(m))
        metrics_single(m, "klamm_consumer_lag_omitted_topics", "gauge",
                       "Pairs of group and topic whose lag is not measured", (double)t->omitted_rows);
}
