#include "proto/base/metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/metrics_find.h"
#include "proto/base/metrics_process.h"
#include "proto/base/metrics_top.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define BUCKET_US_MIN 32
#define LIST_BYTES_MAX (1024 * 1024)

/* The linker defines these symbols for the section. */
extern const struct metric_span spans_begin[] __asm__("__start_pb_metrics");
extern const struct metric_span spans_end[] __asm__("__stop_pb_metrics");

static struct metric *registry; /* atomic; newest first; only ever grows */

void metric_register(struct metric *m)
{
    if (__atomic_load_n(&m->registered, __ATOMIC_RELAXED) != 0 ||
        __atomic_exchange_n(&m->registered, 1, __ATOMIC_RELAXED) != 0) {
        return;
    }
    struct metric *head = __atomic_load_n(&registry, __ATOMIC_RELAXED);
    do {
        m->next = head;
    } while (!__atomic_compare_exchange_n(&registry, &head, m, true, __ATOMIC_RELEASE, __ATOMIC_RELAXED));
}

void metric_add(struct metric *m, int64_t delta)
{
    metric_register(m);
    (void)__atomic_fetch_add(&m->value, delta, __ATOMIC_RELAXED);
}

void metric_inc(struct metric *m)
{
    metric_add(m, 1);
}

void metric_set(struct metric *m, int64_t value)
{
    metric_register(m);
    __atomic_store_n(&m->value, value, __ATOMIC_RELAXED);
}

bool metrics_find(const char *name, const char *labels, int64_t *out_value)
{
    for (struct metric *m = __atomic_load_n(&registry, __ATOMIC_ACQUIRE); m != NULL; m = m->next) {
        if (strcmp(m->name, name) == 0 && (labels == NULL || (m->labels != NULL && strcmp(m->labels, labels) == 0))) {
            *out_value = __atomic_load_n(&m->value, __ATOMIC_RELAXED);
            return true;
        }
    }
    return false;
}

/* Index of the first bucket whose bound is not less; METRIC_BUCKETS when only +Inf holds it. */
static size_t bucket_for(uint64_t us)
{
    size_t i = 0;
    while (i < METRIC_BUCKETS && us > (uint64_t)BUCKET_US_MIN << i) {
        i++;
    }
    return i;
}

void metric_observe_us(struct metric *m, uint64_t us)
{
    size_t i = bucket_for(us);
    metric_register(m);
    if (i < METRIC_BUCKETS) {
        (void)__atomic_fetch_add(&m->buckets[i], 1, __ATOMIC_RELAXED);
    }
    (void)__atomic_fetch_add(&m->sum_us, us, __ATOMIC_RELAXED);
    (void)__atomic_fetch_add(&m->count, 1, __ATOMIC_RELAXED);
}

static const char *type_name(enum metric_type type)
{
    switch (type) {
    case METRIC_TYPE_COUNTER:
        return "counter";
    case METRIC_TYPE_GAUGE:
    case METRIC_TYPE_DURATION:
        return "gauge";
    case METRIC_TYPE_HISTOGRAM:
        return "histogram";
    }
    return "untyped";
}

enum err metric_head_render(const struct metric *m, struct buf *out)
{
    return buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", m->name, m->help, m->name, type_name(m->type));
}

static enum err render_labels(const struct metric *m, struct buf *out)
{
    if (m->labels == NULL) {
        return OK;
    }
    return buf_printf(out, "{%s}", m->labels);
}

static enum err render_value(const struct metric *m, struct buf *out)
{
    int64_t value = __atomic_load_n(&m->value, __ATOMIC_RELAXED);
    TRY(buf_append_str(out, m->name));
    TRY(render_labels(m, out));
    if (m->type == METRIC_TYPE_DURATION) {
        return buf_printf(out, " %" PRId64 ".%06" PRId64 "\n", value / 1000000, value % 1000000);
    }
    return buf_printf(out, " %" PRId64 "\n", value);
}

static enum err render_bucket(const struct metric *m, const char *le, uint64_t n, struct buf *out)
{
    TRY(buf_printf(out, "%s_bucket{", m->name));
    if (m->labels != NULL) {
        TRY(buf_printf(out, "%s,", m->labels));
    }
    return buf_printf(out, "le=\"%s\"} %" PRIu64 "\n", le, n);
}

static enum err render_total(const struct metric *m, uint64_t count, struct buf *out)
{
    uint64_t sum_us = __atomic_load_n(&m->sum_us, __ATOMIC_RELAXED);
    TRY(buf_printf(out, "%s_sum", m->name));
    TRY(render_labels(m, out));
    TRY(buf_printf(out, " %" PRIu64 ".%06" PRIu64 "\n%s_count", sum_us / 1000000, sum_us % 1000000, m->name));
    TRY(render_labels(m, out));
    return buf_printf(out, " %" PRIu64 "\n", count);
}

static enum err render_histogram(const struct metric *m, struct buf *out)
{
    uint64_t below = 0;
    for (size_t i = 0; i < METRIC_BUCKETS; i++) {
        uint64_t bound_us = (uint64_t)BUCKET_US_MIN << i;
        char le[48];
        (void)snprintf(le, sizeof(le), "%" PRIu64 ".%06" PRIu64, bound_us / 1000000, bound_us % 1000000);
        below += __atomic_load_n(&m->buckets[i], __ATOMIC_RELAXED);
        TRY(render_bucket(m, le, below, out));
    }
    /* An update in flight may have reached its bucket only; +Inf must not fall below the others. */
    uint64_t count = __atomic_load_n(&m->count, __ATOMIC_RELAXED);
    count = size_max(count, below);
    TRY(render_bucket(m, "+Inf", count, out));
    return render_total(m, count, out);
}

static int by_name_then_labels(const void *a, const void *b)
{
    const struct metric *x = *(const struct metric *const *)a;
    const struct metric *y = *(const struct metric *const *)b;
    int order = strcmp(x->name, y->name);
    if (order != 0) {
        return order;
    }
    return strcmp(x->labels == NULL ? "" : x->labels, y->labels == NULL ? "" : y->labels);
}

static enum err render_series(const struct metric *m, struct buf *out)
{
    if (m->type == METRIC_TYPE_HISTOGRAM) {
        return render_histogram(m, out);
    }
    return render_value(m, out);
}

/* The series of one name must stand together under one head. `list` holds pointers to metrics. */
static enum err render_sorted(struct buf *list, enum err (*render)(const struct metric *m, struct buf *out),
                              struct buf *out)
{
    const struct metric **all = (const struct metric **)(void *)list->base;
    const size_t n = list->len / sizeof(const struct metric *);
    if (n > 0) {
        qsort(all, n, sizeof(const struct metric *), by_name_then_labels);
    }
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || strcmp(all[i]->name, all[i - 1]->name) != 0) {
            TRY(metric_head_render(all[i], out));
        }
        TRY(render(all[i], out));
    }
    return OK;
}

static enum err render_registered(struct buf *out)
{
    SCOPED_BUF(list, LIST_BYTES_MAX);
    for (const struct metric *m = __atomic_load_n(&registry, __ATOMIC_ACQUIRE); m != NULL; m = m->next) {
        TRY(buf_append(&list, &m, sizeof(const struct metric *)));
    }
    TRY(render_sorted(&list, render_series, out));
    TRY(metrics_process_render(out));
    return metric_top_render_all(out);
}

enum err metrics_render(struct buf *out)
{
    const size_t before = out->len;
    enum err e = render_registered(out);
    if (e != OK) {
        buf_truncate(out, before);
    }
    return e;
}

static enum err render_name(const struct metric *m, struct buf *out)
{
    TRY(buf_append_str(out, m->name));
    TRY(render_labels(m, out));
    return buf_append_u8(out, '\n');
}

enum err metrics_describe(struct buf *out)
{
    SCOPED_BUF(list, LIST_BYTES_MAX);
    for (const struct metric_span *span = spans_begin; span < spans_end; span++) {
        for (size_t i = 0; i < span->n; i++) {
            const struct metric *m = (const void *)((const char *)span->first + i * span->stride_bytes);
            if (m->name != NULL) { /* a table may have gaps */
                TRY(buf_append(&list, &m, sizeof(const struct metric *)));
            }
        }
    }
    return render_sorted(&list, render_name, out);
}
