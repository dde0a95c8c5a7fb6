#include "frontend/smtp/session/smtp_log.h"

#include <stdio.h>

#include "frontend/sieve_host/script_decide.h"
#include "frontend/smtp/session/smtp_refusals.h"
#include "proto/base/log.h"
#include "proto/mail/trace_id.h"
#include "proto/message/mail_address.h"

#define TRACED_TEXT_BYTES 512

/* What differs from line to line. */
struct line {
    const char *event;
    const char *text;
    struct slice to;
    const char *alias;
    const char *account; /* or an address elsewhere, or one that an alias names in vain */
    struct slice message_id;
    uint64_t size;
    uint64_t begin_ms;
    const struct smtp_status *st;
};

static void write_line(const struct smtp_session *s, const struct line *l)
{
    const struct smtp_envelope *e = &s->envelope;
    log_info(l->event, l->text, LOG_STR("role", smtp_role_name(s->role)), LOG_STR("id", e->id),
             LOG_SLICE("message_id", l->message_id), LOG_STR("from", e->reverse_path), LOG_SLICE("to", l->to),
             LOG_STR("alias", l->alias), LOG_STR("account", l->account), LOG_U64("rcpts", e->n_rcpts),
             LOG_U64("size", l->size), LOG_U64("code", (uint64_t)l->st->code), LOG_STR("status", l->st->enhanced),
             LOG_STR("result", l->st->text), LOG_U64("ms", smtp_session_mono_ms(s) - l->begin_ms),
             LOG_STR("ip", conn_peer_ip(s->conn)), LOG_STR("helo", s->helo),
             LOG_STR("tls", conn_is_tls(s->conn) ? conn_tls_description(s->conn) : ""),
             LOG_STR("user", s->account.name));
}

static const char *outcome(const struct smtp_envelope *e, const struct line *l, const struct smtp_target *t)
{
    if (l->st->code >= 400) {
        return "message refused";
    }
    if (e->discarded) {
        return "message discarded at a content filter's request";
    }
    if (t->waits) {
        return "message waits for room in the recipient's full mailbox";
    }
    if (t->status != OK) {
        return "message accepted, but this recipient's mailbox has refused its copy";
    }
    if (t->queued || (t->sieve != NULL && t->sieve->unfiltered)) {
        return "message queued because the account is still on its old server, or is frozen for a migration step";
    }
    if (t->sieve != NULL && !t->sieve->stores) {
        return "message not stored, at a Sieve script's request";
    }
    if (e->options.release_ms != 0) {
        return "message waits until the release time that its sender requested";
    }
    if (t->junk != PB__JUNK_CAUSE__JUNK_NONE) {
        return "message stored as junk";
    }
    return "message stored";
}

static void log_target(const struct smtp_session *s, struct line *l, struct smtp_target *t)
{
    l->text = outcome(&s->envelope, l, t);
    l->alias = t->alias;
    l->account = t->name;
    t->logged = true;
    write_line(s, l);
}

static void log_remote(const struct smtp_session *s, struct line l, struct smtp_remote *r)
{
    if (l.st->code >= 400) {
        l.text = "message refused";
    } else if (s->envelope.discarded) {
        l.text = "message discarded at a content filter's request";
    } else if (s->envelope.mails[r->mail].loops) {
        l.event = "smtp.no_copy";
        l.text = "this address has forwarded the message before";
    } else {
        l.text = s->envelope.held != NULL ? "message queued and held" : "message queued";
    }
    l.alias = r->alias;
    l.account = r->address;
    r->logged = true;
    write_line(s, &l);
}

static void log_missed(const struct smtp_session *s, struct line *l, const struct smtp_missed *m)
{
    l->event = "smtp.no_copy";
    l->text = m->elsewhere ? "an alias points to an external address to which no mail can be sent"
                           : "an alias points to an address that does not exist";
    l->account = m->address;
    l->alias = "";
    write_line(s, l);
}

static void log_rcpt(struct smtp_session *s, const struct smtp_log_message *m, const struct smtp_rcpt *r,
                     const struct smtp_status *st)
{
    struct smtp_target *targets = s->envelope.targets;
    struct line l = {.event = "smtp.message",
                     .to = slice_str(r->address),
                     .message_id = m->message_id,
                     .size = m->size,
                     .begin_ms = m->begin_ms,
                     .st = st};
    bool any = false;
    for (uint32_t i = 0; i < r->n; i++) {
        if (!targets[r->targets[i]].logged) {
            log_target(s, &l, &targets[r->targets[i]]);
            any = true;
        }
    }
    for (uint32_t i = 0; i < r->n_remotes; i++) {
        struct smtp_remote *remote = &s->envelope.remotes[r->remotes[i]];
        if (!remote->logged || (!any && i + 1 == r->n_remotes)) {
            log_remote(s, l, remote);
            any = true;
        }
    }
    if (!any) { /* all of its accounts were other recipients', too */
        log_target(s, &l, &targets[r->targets[0]]);
    }
    for (uint32_t i = 0; i < r->n_missed && st->code < 400; i++) {
        log_missed(s, &l, &r->missed[i]);
    }
}

void smtp_log_accounts_add(struct smtp_log_accounts *io, uint64_t id)
{
    if (id != 0 && io->n < SMTP_LOG_ACCOUNTS_MAX) {
        io->ids[io->n++] = id;
    }
}

/* A stranger who asks for relaying concerns none of our domains. head: NULL before DATA. */
static void refusal_trace(const struct smtp_session *s, struct slice to, const struct smtp_log_accounts *accounts,
                          const struct smtp_head *head, const struct smtp_status *st)
{
    Pb__TraceEvent event = PB__TRACE_EVENT__INIT;
    Pb__QueueReply reply = PB__QUEUE_REPLY__INIT;
    char address[TRACED_TEXT_BYTES];
    char id[TRACED_TEXT_BYTES];
    char from[TRACE_FROM_BYTES_MAX + 1] = "";
    char *recipient = address;
    if (s->cfg->refusals == NULL || !mail_address_has_at(to) || to.n >= sizeof(address) ||
        (!s->authenticated && strcmp(st->text, SMTP_NO_RELAY_TEXT) == 0)) {
        return;
    }
    const struct slice message_id = head != NULL ? trace_id_bare(smtp_head_id(head)) : slice_str("");
    if (head != NULL) {
        smtp_head_from(head, from);
    }
    snprintf(address, sizeof(address), "%.*s", (int)to.n, (const char *)to.p);
    snprintf(id, sizeof(id), "%.*s", (int)message_id.n, (const char *)message_id.p);
    event.id = (char *)(uintptr_t)s->envelope.id;
    event.sender = s->envelope.reverse_path;
    event.originator = (char *)(uintptr_t)(s->authenticated ? s->account.name : "");
    event.recipients = &recipient;
    event.n_recipients = 1;
    event.message_id = id;
    event.ms = (uint64_t)smtp_session_wall_s(s) * 1000;
    event.header_from = from;
    event.author_account = s->authenticated ? s->account.id.v : 0;
    event.accounts = (uint64_t *)(uintptr_t)accounts->ids;
    event.n_accounts = accounts->n;
    if (st->code < 400) {
        event.kind = PB__TRACE_EVENT__KIND__DISCARDED;
        event.reason = (char *)(uintptr_t) "a filter has asked for that";
    } else {
        event.kind = PB__TRACE_EVENT__KIND__REFUSED;
        event.reply = &reply;
        reply.status = (char *)(uintptr_t)st->enhanced;
        reply.text = (char *)(uintptr_t)st->text;
    }
    smtp_refusals_add(s->cfg->refusals, &event);
}

/* Whether the reply may be the text of one recipient's script, which the others must not read. */
static bool may_be_anothers_text(const struct smtp_envelope *e, const struct smtp_status *st)
{
    for (uint32_t i = 0; i < e->n_targets && e->n_targets > 1 && st->code == 550; i++) {
        if (e->targets[i].sieve != NULL) {
            return true;
        }
    }
    return false;
}

static void message_refusal_trace(const struct smtp_session *s, const struct smtp_log_message *m,
                                  const struct smtp_rcpt *r, const struct smtp_status *st)
{
    struct smtp_log_accounts accounts = {.n = 0};
    const uint32_t n = may_be_anothers_text(&s->envelope, st) ? 0 : r->n;
    for (uint32_t i = 0; i < n; i++) {
        smtp_log_accounts_add(&accounts, s->envelope.targets[r->targets[i]].account.v);
    }
    refusal_trace(s, slice_str(r->address), &accounts, m->head, st);
}

void smtp_log_reply(struct smtp_session *s, const struct smtp_log_message *m, const struct smtp_rcpt *r,
                    const struct smtp_status *st)
{
    const struct smtp_envelope *e = &s->envelope;
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        if (r != NULL && r != &e->rcpts[i]) {
            continue;
        }
        log_rcpt(s, m, &e->rcpts[i], st);
        if (st->code >= 400 || e->discarded) {
            message_refusal_trace(s, m, &e->rcpts[i], st);
        }
    }
}

void smtp_log_refused(const struct smtp_session *s, struct slice to, const struct smtp_log_accounts *accounts,
                      const struct smtp_status *st)
{
    struct line l = {.event = "smtp.rcpt_refused",
                     .text = "recipient refused",
                     .to = to,
                     .alias = "",
                     .account = "",
                     .message_id = slice_str(""),
                     .size = s->envelope.options.size,
                     .begin_ms = s->envelope.begin_ms,
                     .st = st};
    write_line(s, &l);
    refusal_trace(s, to, accounts, NULL, st);
}
