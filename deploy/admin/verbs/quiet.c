#include "deploy/admin/verbs/quiet.h"

#include <stdio.h>

static void quiet_begin(struct verb *v, enum verb_shape shape, const char *name)
{
    (void)v;
    (void)shape;
    (void)name;
}

static void quiet_values(struct verb *v, const struct verb_value *values, size_t n)
{
    (void)v;
    (void)values;
    (void)n;
}

static void quiet_end(struct verb *v)
{
    (void)v;
}

static void quiet_progress(const struct verb_progress *p)
{
    (void)p;
}

static void quiet_note(struct verb *v, const struct verb_note *note)
{
    struct verb_quiet *q = v->caller->user;
    if (note->err != OK && !__atomic_exchange_n(&q->failed, true, __ATOMIC_RELAXED)) {
        snprintf(q->why, sizeof(q->why), "%.*s", (int)note->text.n, (const char *)note->text.p);
    }
}

static enum err quiet_flush(struct verb *v)
{
    (void)v;
    return OK;
}

enum err verb_quiet_open(struct verb_quiet *q, const char *name, const char *host)
{
    static const struct verb_sink sink = {.begin = quiet_begin,
                                          .row = quiet_values,
                                          .fields = quiet_values,
                                          .end = quiet_end,
                                          .note = quiet_note,
                                          .progress = quiet_progress,
                                          .flush = quiet_flush};
    q->caller = (struct verb_caller){.sink = &sink, .form = FORM_DATA, .user = q, .login = "pillarbox", .host = host};
    return verb_open(&q->verb, &q->caller, name);
}

void verb_quiet_close(struct verb_quiet *q)
{
    q->verb.tls = NULL;
    verb_close(&q->verb);
}

const char *verb_quiet_why(struct verb_quiet *q, enum err e)
{
    q->verb.reported = OK;
    return __atomic_exchange_n(&q->failed, false, __ATOMIC_RELAXED) ? q->why : err_text(e);
}
