#include "frontend/smtp/checks/smtp_srs.h"

#include "frontend/abuse/srs_rate.h"
#include "frontend/smtp/session/smtp_session.h"
#include "proto/message/mail_address.h"

static const struct smtp_status srs_accepted = {250, "2.0.0", ""};
static const struct smtp_status not_automatic = {
    550, "5.7.1",
    "a recipient is the return address of a forward (SRS), which takes only bounces and automatic replies"};
static const struct smtp_status too_many = {451, "4.7.1", "too much mail for this return address, try again later"};

static bool is_bounce_sender(const char *reverse_path)
{
    return reverse_path[0] == '\0' || slice_ieq_str(mail_address_split_str(reverse_path).local, "MAILER-DAEMON");
}

static bool rate_allows(struct smtp_session *s, const char *sender)
{
    const struct network_address *client = s->role == SMTP_ROLE_LMTP ? NULL : &s->abuse.client.address;
    return s->cfg->srs_rate == NULL || srs_rate_take(s->cfg->srs_rate, client, sender);
}

struct smtp_status smtp_srs_check(struct smtp_session *s, bool auto_submitted)
{
    const struct smtp_envelope *e = &s->envelope;
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        if (e->rcpts[i].srs_sender == NULL) {
            continue;
        }
        if (!auto_submitted && !is_bounce_sender(e->reverse_path)) {
            return not_automatic;
        }
        if (!rate_allows(s, e->rcpts[i].srs_sender)) {
            return too_many;
        }
    }
    return srs_accepted;
}
