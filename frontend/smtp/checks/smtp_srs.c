#include "frontend/smtp/checks/smtp_srs.h"

#include "frontend/abuse/srs_rate.h"
#include "frontend/sign/srs_address.h"
#include "frontend/smtp/checks/smtp_journal.h"
#include "frontend/smtp/checks/smtp_lookup.h"
#include "frontend/smtp/envelope/smtp_folder.h"
#include "frontend/smtp/session/smtp_session.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define LOOKUP_BYTES_MAX (2 * 1024 * 1024)

static const struct smtp_status srs_accepted = {250, "2.0.0", ""};
static const struct smtp_status not_automatic = {
    550, "5.7.1",
    "a recipient is the return address of a forward (SRS), which takes only bounces and automatic replies"};
static const struct smtp_status too_many = {451, "4.7.1", "too much mail for this return address, try again later"};
static const struct smtp_status owner_gone = {550, "5.1.1", "the user of this return address no longer exists"};

bool smtp_srs_is_addressed(const struct smtp_envelope *e)
{
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        if (e->rcpts[i].srs_sender != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_daemon(const char *address)
{
    return slice_ieq_str(mail_address_split_str(address).local, "MAILER-DAEMON");
}

static bool is_bounce_sender(const char *reverse_path)
{
    return reverse_path[0] == '\0' || is_daemon(reverse_path);
}

bool smtp_srs_needs_own_transaction(const struct smtp_envelope *e, bool is_srs)
{
    return e->n_rcpts > 0 && is_bounce_sender(e->reverse_path) && (is_srs || e->rcpts[0].srs_sender != NULL);
}

bool smtp_srs_passes_bounce_back(const struct smtp_envelope *e)
{
    return e->n_rcpts == 1 && e->rcpts[0].srs_sender != NULL && e->rcpts[0].returned == SMTP_RETURNED_BOUNCE &&
           srs_address_owner(e->rcpts[0].address).account == 0;
}

/* Bounces are marked as automatic too, and replies may have the null sender. A doubtful message counts as a bounce. */
static enum smtp_returned classify_returned(const struct smtp_envelope *e, const struct smtp_head *head)
{
    char from[TRACE_FROM_BYTES_MAX + 1];
    smtp_head_from(head, from);
    if (!head->auto_submitted || head->is_report || is_daemon(e->reverse_path) || from[0] == '\0' || is_daemon(from) ||
        slice_ieq_str(mail_address_split_str(from).local, "postmaster")) {
        return SMTP_RETURNED_BOUNCE;
    }
    return SMTP_RETURNED_REPLY;
}

static enum err rcpt_choose_targets(struct smtp_session *s, uint32_t index)
{
    const Pb__ReadResolveResult *answer;
    SCOPED_ARENA(arena, LOOKUP_BYTES_MAX);
    TRY(smtp_lookup_again(s, &s->envelope.rcpts[index], RESOLVE_CACHED, &arena, &answer));
    if (answer->n_targets == 0) { /* The sender was removed since RCPT, or has become a large list. */
        return ERR_UNAVAILABLE;
    }
    TRY(smtp_folder_find_all(s->cfg->backend, &s->envelope, answer, &arena));
    TRY(smtp_lookup_mark_passed_on(s, answer));
    TRY(smtp_journal_add_returned(&s->envelope, index, answer));
    s->envelope.rcpts[index].forwards = answer->n_forwarders > 0;
    return smtp_envelope_replace(&s->envelope, index, answer);
}

/* A large list needs no choice, because it never shares its RCPT with a forward's owner. */
static enum err choose_targets(struct smtp_session *s, enum smtp_returned returned)
{
    struct smtp_envelope *e = &s->envelope;
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        struct smtp_rcpt *r = &e->rcpts[i];
        const bool is_list = r->n_remotes > 0 && e->mails[e->remotes[r->remotes[0]].mail].list;
        r->returned = returned;
        if (r->srs_sender != NULL && !is_list) {
            TRY(rcpt_choose_targets(s, i));
        }
    }
    return smtp_envelope_prune(e);
}

static bool rate_allows(struct smtp_session *s, const char *sender)
{
    const struct network_address *client = s->role == SMTP_ROLE_LMTP ? NULL : &s->abuse.client.address;
    return s->cfg->srs_rate == NULL || srs_rate_take(s->cfg->srs_rate, client, sender);
}

struct smtp_status smtp_srs_check(struct smtp_session *s, const struct smtp_head *head)
{
    const struct smtp_envelope *e = &s->envelope;
    if (!smtp_srs_is_addressed(e)) {
        return srs_accepted;
    }
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        if (e->rcpts[i].srs_sender == NULL) {
            continue;
        }
        if (!head->auto_submitted && !is_bounce_sender(e->reverse_path)) {
            return not_automatic;
        }
        if (!rate_allows(s, e->rcpts[i].srs_sender)) {
            return too_many;
        }
    }
    const enum err err = choose_targets(s, classify_returned(e, head));
    if (err == ERR_AUTH) {
        return owner_gone;
    }
    return err == OK ? srs_accepted : smtp_status_of(ERR_UNAVAILABLE, false);
}
