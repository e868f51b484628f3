/* Any bytes as a restore point, a pack, a keep marker, and a name. Whatever a parser accepts must be
 * written back as the same bytes. */
#include "broker/point/point_format.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check_names(struct str name)
{
    static const struct uuid id;
    struct point_name point;
    struct pack_ref pack;
    int64_t era;

    if (point_parse_fence_name(name, &era))
        MUST(str_is(name, point_print_fence_key(&id, era).text + strlen(point_print_folder(&id).text)));
    if (point_parse_name(name, &point))
        MUST(str_is(name, point_print_key(&id, &point).text + strlen(point_print_folder(&id).text)));
    if (pack_parse_name(name, &pack))
        MUST(str_is(name, pack_print_key(&id, &pack).text + strlen(pack_print_folder(&id).text)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice input = slice_make(data, n);
    OWNED_ARENA a = { 0 };
    OWNED_BUF out = { 0 };
    struct point_keep keep;
    struct point point;
    struct pack pack;

    check_names(str_make((const char *)data, n));
    if (point_parse(input, &a, &point)) {
        point_put(&point, &out);
        INVARIANT(slice_eq(buf_slice(&out), input));
    }
    buf_clear(&out);
    if (pack_parse(input, &a, &pack)) {
        pack_put_index(&pack, &out);
        buf_put(&out, pack.batches.p, pack.batches.n);
        INVARIANT(slice_eq(buf_slice(&out), input));
    }
    buf_clear(&out);
    if (point_parse_keep(input, &a, &keep)) {
        point_put_keep(&keep, &out);
        INVARIANT(slice_eq(buf_slice(&out), input));
    }
    return 0;
}
