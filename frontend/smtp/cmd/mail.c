#include "frontend/smtp/checks/lmtp_networks.h"
#include "frontend/smtp/checks/smtp_journal.h"
#include "frontend/smtp/checks/smtp_queue.h"
#include "frontend/smtp/checks/smtp_sender.h"
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/session/smtp_verify.h"
#include "frontend/smtp/smtp_state.h"
#include "frontend/smtp/syntax/smtp_path.h"
#include "frontend/smtp/syntax/smtp_words.h"
#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

static struct smtp_status mail_check(struct smtp_session *s, const struct smtp_path *from)
{
    if (s->envelope.options.size > s->cfg->message_bytes_max) {
        return smtp_status_of(ERR_LIMIT, false);
    }
    if (from->utf8 && !s->envelope.options.utf8) {
        return (struct smtp_status){553, "5.6.7", "this address needs SMTPUTF8"};
    }
    if (s->role == SMTP_ROLE_SUBMISSION) {
        return smtp_sender_check(s, from);
    }
    return (struct smtp_status){250, "2.1.0", ""};
}

/* A device that has no domain ("<raid>") gets ours, so that its alarms arrive and can be answered. */
static char *reverse_path(struct smtp_session *s, const struct smtp_path *from)
{
    if (from->bare) {
        return arena_printf(&s->arena, "%s@%s", from->mailbox, s->cfg->hostname);
    }
    return arena_strdup(&s->arena, from->mailbox);
}

static bool may_raise_priority(const struct smtp_session *s)
{
    const char *domain = s->account.name + mail_address_split_str(s->account.name).local.n; /* "@domain" */
    for (struct slice rest = slice_str(s->cfg->priority_users); rest.n > 0;) {
        struct slice who = piece_take(&rest, ',');
        if (slice_ieq_str(who, s->account.name) || slice_ieq_str(who, domain)) {
            return true;
        }
    }
    return false;
}

static struct smtp_status mail_begin(struct smtp_session *s, struct slice args)
{
    struct smtp_path from;
    struct slice rest;
    if (!smtp_keyword_cut(&args, "FROM") || smtp_path_parse(args, true, &from, &rest) != OK) {
        return (struct smtp_status){501, "5.1.7", "syntax: MAIL FROM:<address>"};
    }
    struct smtp_offer offer = smtp_queue_offer(s);
    struct smtp_status st = smtp_options_parse_mail(rest, &offer, &s->envelope.options);
    if (st.code == 250) {
        st = mail_check(s, &from);
    }
    if (st.code != 250) {
        return st;
    }
    smtp_session_id(s, s->envelope.id);
    s->envelope.begin_ms = smtp_session_mono_ms(s);
    s->envelope.sent_copy = s->authenticated && s->cfg->sent_copy && smtp_queue_ready(s);
    s->envelope.copies_wait = backend_has(s->cfg->backend, FEATURE_COPIES_WAIT);
    s->envelope.large_lists = backend_has(s->cfg->backend, FEATURE_LARGE_LISTS);
    s->envelope.private_forwards = backend_has(s->cfg->backend, FEATURE_PRIVATE_FORWARDS);
    s->envelope.traces_forwards = backend_has(s->cfg->backend, FEATURE_TRACE_FORWARDS);
    s->envelope.skips_removed = backend_has(s->cfg->backend, FEATURE_REMOVED_TARGETS);
    s->envelope.reverse_path = reverse_path(s, &from);
    if (s->envelope.reverse_path == NULL) {
        return smtp_status_of(ERR_NOMEM, false);
    }
    const enum err err = smtp_journal_begin(s);
    if (err != OK) {
        return smtp_status_of(err, false);
    }
    st = smtp_abuse_mail(s);
    if (st.code != 250) {
        return st;
    }
    smtp_verify_mail(s);
    if (s->envelope.options.priority > 0 && !may_raise_priority(s)) { /* RFC 6710, 4.1 */
        s->envelope.options.priority = 0;
        return (struct smtp_status){250, "2.3.6", "0 is the highest priority that you may give"};
    }
    return (struct smtp_status){250, "2.1.0", "sender ok"};
}

static enum err mail_run(struct smtp_session *s, struct slice args)
{
    if (s->role == SMTP_ROLE_SUBMISSION && !s->authenticated) {
        return smtp_reply(s, 530, "5.7.0", "authentication required");
    }
    if (s->unlisted) {
        return lmtp_networks_defer_mail(s);
    }
    if (s->role == SMTP_ROLE_MX && !smtp_session_has_address(s)) {
        return smtp_reply(s, 451, "4.3.5", "the client's address is not known");
    }
    struct smtp_status st = mail_begin(s, args);
    if (st.code != 250) {
        smtp_session_reset(s);
        return smtp_reply_status(s, st);
    }
    TRY(smtp_session_enter(s, SMTP_STATE_MAIL));
    return smtp_reply_status(s, st);
}

/* RFC 5321, 4.1.1.2 */
SMTP_CMD(mail) = {
    .name = "MAIL",
    .roles = SMTP_ROLES_ALL,
    .states = SMTP_STATE_READY,
    .args = SMTP_ARGS_REQUIRED,
    .syntax = "FROM:<address>",
    .order = "EHLO first, and one MAIL a transaction",
    .run = mail_run,
};
