/* Any bytes as a name in the object store, and as each part of a segment object. Whatever a parser accepts
 * must be written back as the same bytes. */
#include "broker/tier/remote_format.h"
#include "common/invariant.h"
#include "common/mem.h"

enum { SEGMENT_END = 100 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check_names(struct str name)
{
    static const struct remote_key root;
    struct remote_segment s;
    struct uuid topic_id;
    int64_t generation;

    if (remote_parse_name(name, 0, &s)) {
        MUST(str_is(name, remote_print_key(&root, &s).text));
        MUST(strcmp(remote_print_key(&root, &s).text, remote_print_bound(s.end).text) < 0);
    }
    if (remote_parse_topic(name, &topic_id, &generation))
        MUST(memcmp(name.p, remote_topic_folder(&root, &topic_id, generation).text, name.n) == 0);
}

static void check_header(struct slice input)
{
    OWNED_BUF out = { 0 };
    struct remote_header h;

    if (!remote_parse_header(input, &h) || h.version != REMOTE_VERSION)
        return;
    remote_put_header(&h, &out);
    INVARIANT(remote_head_bytes(h.blocks_n) <= REMOTE_HEAD_BYTES_MAX);
    INVARIANT(slice_eq(buf_slice(&out), slice_make(input.p, REMOTE_HEADER_BYTES)));
}

static void check_index(struct slice input)
{
    struct remote_segment s = { .end = SEGMENT_END, .object_bytes = UINT32_MAX };
    OWNED_BUF out = { 0 };
    struct remote_index x;

    if (!remote_parse_index(input, &s, &x))
        return;
    remote_put_index(&x, &out);
    INVARIANT(slice_eq(buf_slice(&out), input));
    for (uint32_t i = 0; i < x.blocks_n; i++) {
        INVARIANT(x.blocks[i].position + x.blocks[i].bytes < x.state_position);
        INVARIANT(remote_find_block(&x, x.blocks[i].end - 1) == i);
    }
    remote_index_done(&x);
}

static void check_block(struct slice input)
{
    OWNED_BUF out = { 0 };
    struct remote_block b;
    struct slice cut;
    int64_t end;

    if (!remote_parse_block(input, &b))
        return;
    remote_put_block_prefix(b.aborted, &out);
    buf_put(&out, b.batches.p, b.batches.n);
    INVARIANT(slice_eq(buf_slice(&out), input));
    cut = remote_cut_batches(b.batches, 1, SEGMENT_END, input.n / 2, false, &end);
    INVARIANT(cut.n <= input.n / 2 && cut.p + cut.n <= input.p + input.n && (end > 1) == (cut.n > 0));
    buf_clear(&out);
    remote_select_aborted(b.aborted, 1, end, &out);
    INVARIANT(out.n <= b.aborted.n);
}

static void check_state(struct slice input)
{
    OWNED_BUF out = { 0 };
    struct slice producers;
    struct epochs epochs;

    if (!remote_parse_state(input, &epochs, &producers))
        return;
    epochs_check(&epochs);
    remote_put_state(&epochs, producers, &out);
    INVARIANT(slice_eq(buf_slice(&out), input));
    epochs_done(&epochs);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice input = slice_make(data, n);

    check_names(str_make((const char *)data, n));
    check_header(input);
    check_index(input);
    check_block(input);
    check_state(input);
    return 0;
}
