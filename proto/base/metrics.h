/* Process-wide counters, gauges and histograms, exported as Prometheus text. Static objects registered at first use;
 * updates are relaxed atomics, so they are cheap and thread-safe.
 *
 *     METRIC_COUNTER(smtp_messages, "pillarbox_smtp_messages_total", "Messages accepted by SMTP");
 *     metric_inc(&smtp_messages);
 *
 * The linker collects all definitions, so that `pillarbox metrics` and the manual have also those that are not in use.
 */
#pragma once

#include <stdint.h>

#include "proto/base/buf.h"

/* METRIC_TYPE_DURATION is a gauge that is set in microseconds and exported in seconds. It must not be negative. */
enum metric_type { METRIC_TYPE_COUNTER, METRIC_TYPE_GAUGE, METRIC_TYPE_DURATION, METRIC_TYPE_HISTOGRAM };

#define METRIC_BUCKETS 20 /* powers of two of microseconds, from 32 us */

struct metric {
    enum metric_type type;
    const char *name;
    const char *help;   /* without newline and backslash */
    const char *labels; /* "proto=\"imap\"" or NULL; all series of one name have the same help */
    int64_t value;
    uint64_t count;
    uint64_t sum_us;
    uint64_t buckets[METRIC_BUCKETS];
    struct metric *next;
    uint32_t registered;
};

/* An entry of the section pb_metrics: n metrics that lie stride_bytes apart. */
struct metric_span {
    const struct metric *first;
    size_t n;
    size_t stride_bytes;
};

#define METRIC_SPAN_NAME_(number) metric_span_##number
/* The alignment is given, since a larger one would leave gaps in the section. */
#define METRIC_SPAN_(number, first, bytes, stride_bytes)                                                               \
    static const struct metric_span METRIC_SPAN_NAME_(number)                                                          \
        __attribute__((used, section("pb_metrics"), aligned(sizeof(void *)))) = {                                      \
            (const struct metric *)(first), (bytes) / (stride_bytes), stride_bytes}
/* For metrics that the macros below do not define: one or an array of them, or a member of each row of a table. */
#define METRIC_LIST(object) METRIC_SPAN_(__COUNTER__, &(object), sizeof(object), sizeof(struct metric))
#define METRIC_LIST_COLUMN(rows, member) METRIC_SPAN_(__COUNTER__, &(rows)[0].member, sizeof(rows), sizeof((rows)[0]))

#define METRIC_DEFINE_(var, kind, metric_name, metric_help, metric_labels)                                             \
    static struct metric var = {kind, metric_name, metric_help, metric_labels, 0, 0, 0, {0}, NULL, 0};                 \
    METRIC_LIST(var)
#define METRIC_COUNTER(var, name, help) METRIC_DEFINE_(var, METRIC_TYPE_COUNTER, name, help, NULL)
#define METRIC_GAUGE(var, name, help) METRIC_DEFINE_(var, METRIC_TYPE_GAUGE, name, help, NULL)
#define METRIC_DURATION(var, name, help) METRIC_DEFINE_(var, METRIC_TYPE_DURATION, name, help, NULL)
#define METRIC_HISTOGRAM(var, name, help) METRIC_DEFINE_(var, METRIC_TYPE_HISTOGRAM, name, help, NULL)
#define METRIC_HISTOGRAM_L(var, name, help, labels) METRIC_DEFINE_(var, METRIC_TYPE_HISTOGRAM, name, help, labels)
#define METRIC_COUNTER_L(var, name, help, labels) METRIC_DEFINE_(var, METRIC_TYPE_COUNTER, name, help, labels)
#define METRIC_GAUGE_L(var, name, help, labels) METRIC_DEFINE_(var, METRIC_TYPE_GAUGE, name, help, labels)

void metric_inc(struct metric *m);
void metric_add(struct metric *m, int64_t delta);
void metric_set(struct metric *m, int64_t value);
void metric_observe_us(struct metric *m, uint64_t us);
/* Registers before first use, so that a zero is exported too. */
void metric_register(struct metric *m);
/* Prometheus text format 0.0.4 of everything registered, and of the process. */
MUST_CHECK enum err metrics_render(struct buf *out);
/* The same text without values, of all metrics that the program defines. A label that is empty here gets its values
 * at run time. */
MUST_CHECK enum err metrics_describe(struct buf *out);
/* The lines "# HELP" and "# TYPE". */
MUST_CHECK enum err metric_head_render(const struct metric *m, struct buf *out);
