#include "proto/base/metrics_top.h"

#include <inttypes.h>
#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of the list and of all that is in it */
static struct metric_top *metrics_top_registry;

static void label_copy(char out[METRIC_TOP_NAME_BYTES], const char *text)
{
    size_t n = 0;
    for (; n < METRIC_TOP_NAME_BYTES - 1 && text[n] != '\0'; n++) {
        out[n] = text[n];
        if (out[n] < ' ' || out[n] > '~' || out[n] == '"' || out[n] == '\\') {
            out[n] = '?';
        }
    }
    out[n] = '\0';
}

static void series_add(struct metric_top *m, const struct metric_top_value *v)
{
    label_copy(m->names[m->n], v->name);
    for (size_t i = 0; i < m->n; i++) {
        if (strcmp(m->names[i], m->names[m->n]) == 0) {
            m->values[i] += v->value;
            return;
        }
    }
    m->values[m->n++] = v->value;
}

void metric_top_set(struct metric_top *m, const struct metric_top_value *values, size_t n)
{
    pthread_mutex_lock(&lock);
    if (!m->registered) {
        m->registered = true;
        m->next = metrics_top_registry;
        metrics_top_registry = m;
    }
    m->n = 0;
    for (size_t i = 0; i < n && i < METRIC_TOP_MAX; i++) {
        series_add(m, &values[i]);
    }
    pthread_mutex_unlock(&lock);
}

bool metric_top_find(const char *name, size_t index, char out_label[METRIC_TOP_NAME_BYTES], uint64_t *out_value)
{
    pthread_mutex_lock(&lock);
    const struct metric_top *m = metrics_top_registry;
    while (m != NULL && strcmp(m->head->name, name) != 0) {
        m = m->next;
    }
    const bool found = m != NULL && index < m->n;
    if (found) {
        memcpy(out_label, m->names[index], METRIC_TOP_NAME_BYTES);
        *out_value = m->values[index];
    }
    pthread_mutex_unlock(&lock);
    return found;
}

static enum err registry_render(struct buf *out)
{
    for (const struct metric_top *m = metrics_top_registry; m != NULL; m = m->next) {
        if (m->n > 0) {
            TRY(metric_head_render(m->head, out));
        }
        for (size_t i = 0; i < m->n; i++) {
            TRY(buf_printf(out, "%s{%s=\"%s\"} %" PRIu64 "\n", m->head->name, m->label, m->names[i], m->values[i]));
        }
    }
    return OK;
}

enum err metric_top_render_all(struct buf *out)
{
    pthread_mutex_lock(&lock);
    enum err e = registry_render(out);
    pthread_mutex_unlock(&lock);
    return e;
}
