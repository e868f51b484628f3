/* page_scan - maps a process's Prometheus page to the series of api/agent/metric_catalog.h. Pure.
 *
 * The page is untrusted and can be very large, so it is consumed in pieces, in bounded memory. Lines that
 * are malformed, unknown or too long are skipped. */
#ifndef KLAMM_AGENT_METRICS_PAGE_SCAN_H
#define KLAMM_AGENT_METRICS_PAGE_SCAN_H

#include "agent/metrics/reading.h"

enum { PAGE_LINE_BYTES_MAX = 8192 };

/* Initially zero, except for the public member. */
struct page_scan {
    struct reading *reading;
    /* private */
    char line[PAGE_LINE_BYTES_MAX];
    size_t line_n; /* PAGE_LINE_BYTES_MAX: the current line is too long */
    struct map histograms;
    bool is_standby, has_broker_time;
};

void page_scan_feed(struct page_scan *s, struct str text);
/* Completes the reading, and releases the scan's memory. A standby controller's reading is empty, because
 * only the active controller's view of the cluster counts. */
void page_scan_finish(struct page_scan *s);

#endif
