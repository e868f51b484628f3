/* Any JSON as a message between agent and klammd: refused, or equal after another way there. */
#include <stdlib.h>

#include "api/agent/ask.h"
#include "api/agent/cluster_view.h"
#include "api/agent/messages.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
    json_t *o = json_loadb((const char *)p, n, 0, NULL), *way;
    struct wanted_process w, again;
    struct cluster_view view;
    struct seen_process s;
    struct why reason;
    struct ask a;

    if (!wanted_decode(o, &w, &reason)) {
        way = wanted_encode(&w);
        MUST(way && !wanted_decode(way, &again, &reason) && again.revision == w.revision);
        wanted_done(&again);
        wanted_done(&w);
        json_decref(way);
    }
    if (!seen_decode(o, &s, &reason)) {
        way = seen_encode(&s);
        INVARIANT(way);
        json_decref(way);
        seen_done(&s);
    }
    if (!ask_decode(o, &a, &reason)) {
        way = ask_encode(&a);
        INVARIANT(way);
        json_decref(way);
        ask_done(&a);
    }
    if (cluster_view_decode(o, 0, &view)) {
        way = cluster_view_encode(&view, 0);
        MUST(cluster_view_decode(way, 0, &view));
        json_decref(way);
    }
    json_decref(o);
    return 0;
}
