/* A gauge whose series come and go: the few largest of something, each under its name. metrics_render includes it. Any
 * thread.
 *
 *     METRIC_TOP(waiting, "pillarbox_queue_site_parcels", "Parcels that wait", "site");
 *     metric_top_set(&waiting, values, n);
 */
#pragma once

#include "proto/base/metrics.h"

#define METRIC_TOP_MAX 20
#define METRIC_TOP_NAME_BYTES 64

struct metric_top_value {
    const char *name; /* any text: it is cut to fit, and what a label cannot hold becomes '?' */
    uint64_t value;
};

struct metric_top {
    const struct metric *head; /* its name and help */
    const char *label;
    size_t n;
    char names[METRIC_TOP_MAX][METRIC_TOP_NAME_BYTES];
    uint64_t values[METRIC_TOP_MAX];
    bool registered;
    struct metric_top *next;
};

#define METRIC_TOP(var, name, help, label)                                                                             \
    METRIC_GAUGE_L(var##_head, name, help, label "=\"\"");                                                             \
    static struct metric_top var = {&var##_head, label, 0, {{0}}, {0}, false, NULL}

/* Replaces all series by the first METRIC_TOP_MAX of these. Values of the same name are added up. */
void metric_top_set(struct metric_top *m, const struct metric_top_value *values, size_t n);
/* A series of the gauge with this name, in the order in which they were set. False: it has fewer. */
bool metric_top_find(const char *name, size_t index, char out_label[METRIC_TOP_NAME_BYTES], uint64_t *out_value);
/* For metrics_render. */
MUST_CHECK enum err metric_top_render_all(struct buf *out);
