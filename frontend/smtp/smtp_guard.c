#include "frontend/smtp/smtp_guard.h"

static const struct smtp_status good = {250, "2.0.0", ""};

struct smtp_status smtp_guard_client(struct smtp_session *s)
{
    (void)s;
    return good;
}

struct smtp_status smtp_guard_mail(struct smtp_session *s)
{
    (void)s;
    return good;
}

struct smtp_status smtp_guard_rcpt(struct smtp_session *s, const char *address)
{
    (void)s;
    (void)address;
    return good;
}

void smtp_guard_rcpt_refused(struct smtp_session *s, const struct smtp_status *st)
{
    (void)s;
    (void)st;
}

struct smtp_status smtp_guard_greylist(struct smtp_session *s)
{
    (void)s;
    return good;
}

void smtp_guard_judged(struct smtp_session *s, enum smtp_conduct conduct, const struct verdicts *verdicts)
{
    (void)s;
    (void)conduct;
    (void)verdicts;
}
