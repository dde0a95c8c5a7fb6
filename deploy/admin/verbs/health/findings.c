#include "deploy/admin/verbs/health/findings.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/admin/verbs/context/text.h"
#include "proto/base/calendar.h"
#include "proto/base/minmax.h"

#define TEXT_BYTES 2048

__attribute__((format(printf, 2, 0))) static const char *text_make(struct findings *f, const char *format,
                                                                   va_list values)
{
    char text[TEXT_BYTES];
    (void)vsnprintf(text, sizeof(text), format, values);
    const char *copy = arena_strdup(f->arena, text);
    if (copy == NULL) {
        f->error = ERR_NOMEM;
        return "";
    }
    return verb_safe(f->arena, copy);
}

const char *findings_text(struct findings *f, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    const char *text = text_make(f, format, values);
    va_end(values);
    return text;
}

const char *findings_count(struct findings *f, uint64_t n, const char *noun)
{
    return findings_text(f, "%" PRIu64 " %s%s", n, noun, n == 1 ? "" : "s");
}

const char *findings_duration(struct findings *f, uint64_t seconds)
{
    if (seconds >= UINT64_C(2) * DAY_S) {
        return findings_count(f, seconds / DAY_S, "day");
    }
    if (seconds >= UINT64_C(2) * 3600) {
        return findings_count(f, seconds / 3600, "hour");
    }
    if (seconds >= UINT64_C(2) * 60) {
        return findings_count(f, seconds / 60, "minute");
    }
    return findings_count(f, u64_max(seconds, 1), "second");
}

struct finding *finding_add(struct findings *f, enum health_check_id check, const char *summary, ...)
{
    const struct health_check *c = &health_checks[check];
    struct finding *x = &f->dropped;
    if (f->counts[check]++ < FINDINGS_A_CHECK) {
        x = &f->at[f->n++];
    }
    va_list values;
    va_start(values, summary);
    const char *text = text_make(f, summary, values);
    va_end(values);
    *x =
        (struct finding){c,           findings_text(f, "%c%s", ascii_upper((uint8_t)text[0]), text + (text[0] != '\0')),
                         c->severity, c->area,
                         c->affected, c->action,
                         c->command};
    return x;
}

static int worst_first(const void *a, const void *b)
{
    const struct finding *x = a;
    const struct finding *y = b;
    if (x->severity != y->severity) {
        return (int)x->severity - (int)y->severity;
    }
    if (x->check != y->check) {
        return (int)(x->check - y->check);
    }
    return strcmp(x->summary, y->summary);
}

enum err findings_end(struct findings *f)
{
    qsort(f->at, f->n, sizeof(f->at[0]), worst_first);
    for (size_t i = f->n; i > 0; i--) {
        struct finding *x = &f->at[i - 1];
        size_t *count = &f->counts[x->check - health_checks];
        if (*count > FINDINGS_A_CHECK) {
            x->summary = findings_text(f, "%s Further findings of this kind that are left out: %zu.", x->summary,
                                       *count - FINDINGS_A_CHECK);
            *count = FINDINGS_A_CHECK;
        }
    }
    return f->error;
}

enum health_severity findings_worst(const struct findings *f)
{
    if (f->n == 0) {
        return HEALTH_NOTE;
    }
    return f->at[0].severity;
}
