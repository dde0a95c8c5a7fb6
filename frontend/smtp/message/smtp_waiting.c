#include "frontend/smtp/message/smtp_waiting.h"

#include "frontend/backend/settings.h"
#include "frontend/mail/system_message.h"
#include "frontend/mail/upload_whole.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/utf8.h"

#define NOTICE_BYTES_MAX (1024 * 1024)

/* Storage does not say whether a handoff found room, so the check at RCPT answers for it. */
static bool rcpt_waits(const struct smtp_session *s, const struct smtp_rcpt *r)
{
    const struct smtp_envelope *e = &s->envelope;
    bool waits = false;
    if (r->n_remotes > 0 || e->options.release_ms != 0) {
        return false;
    }
    for (uint32_t i = 0; i < r->n; i++) {
        const struct smtp_target *t = &e->targets[r->targets[i]];
        if (t->status == OK && !t->waits && !(t->handed_off && r->full)) {
            return false;
        }
        waits = waits || t->status == OK;
    }
    return waits;
}

bool smtp_waiting_any(const struct smtp_session *s)
{
    for (uint32_t i = 0; s->role == SMTP_ROLE_SUBMISSION && i < s->envelope.n_rcpts; i++) {
        if (rcpt_waits(s, &s->envelope.rcpts[i])) {
            return true;
        }
    }
    return false;
}

/* Appends one line for each recipient whose copy waits for room in a full mailbox. A recipient is left out if its
 * NOTIFY parameter lacks DELAY (RFC 3461, 4.1). */
static enum err waiting_list(const struct smtp_session *s, struct buf *out)
{
    for (uint32_t i = 0; i < s->envelope.n_rcpts; i++) {
        const struct smtp_rcpt *r = &s->envelope.rcpts[i];
        if (rcpt_waits(s, r) && (r->dsn.notify == 0 || (r->dsn.notify & QUEUE_NOTIFY_DELAY) != 0)) {
            TRY(buf_printf(out, "    %s\n", r->address));
        }
    }
    return OK;
}

static enum err waiting_notice_write(struct smtp_session *s, struct slice addresses, struct arena *arena,
                                     struct buf *out)
{
    const char *original = s->envelope.message_id;
    char id[SMTP_ID_BYTES];
    SCOPED_BUF(text, NOTICE_BYTES_MAX);
    smtp_session_id(s, id);
    const struct system_message m = {.brand = settings_brand(s->cfg->backend, s->account.name, arena),
                                     .from_local = "MAILER-DAEMON",
                                     .from_domain = s->cfg->hostname,
                                     .to = s->account.name,
                                     .id = id,
                                     .date_s = smtp_session_wall_s(s)};
    TRY(buf_printf(&text,
                   "Your message is delayed\n"
                   "Your message has not reached these recipients yet, because their mailboxes are full:\n\n"
                   "%.*s\n"
                   "It will be delivered when there is room, so you need not send it again.\n"
                   "If there is no room within a day, you will get another notice.\n"
                   "This does not delay the message for any other recipient.\n\n"
                   "Your postmaster can trace the message by its id: %s\n",
                   (int)addresses.n, (const char *)addresses.p, s->envelope.id));
    TRY(buf_append_str(out, "Return-Path: <>\r\n"));
    if (original != NULL && original[0] != '\0' && utf8_is_ascii(slice_str(original))) {
        TRY(buf_printf(out, "In-Reply-To: <%s>\r\n", original));
    }
    return system_message_write(&m, &text, out);
}

static enum err waiting_notice_deliver(struct smtp_session *s)
{
    const struct upload_commit_shard commit_shard = {.shard = s->account.shard, .account = s->account.id};
    Pb__Recipient user = PB__RECIPIENT__INIT;
    Pb__Recipient *recipients[] = {&user};
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    const struct upload_request req = UPLOAD_REQUEST(deliver, op, NULL);
    SCOPED_ARENA(arena, 2 * NOTICE_BYTES_MAX);
    SCOPED_BUF(addresses, NOTICE_BYTES_MAX);
    SCOPED_BUF(message, NOTICE_BYTES_MAX);
    TRY(waiting_list(s, &addresses));
    if (addresses.len == 0) {
        return OK;
    }
    TRY(waiting_notice_write(s, buf_slice(&addresses), &arena, &message));
    user.account = s->account.id.v;
    user.address = s->account.name;
    op.recipients = recipients;
    op.n_recipients = 1;
    return upload_whole(s->cfg->backend, &commit_shard, buf_slice(&message), &req, &arena);
}

void smtp_waiting_notify(struct smtp_session *s)
{
    if (!smtp_waiting_any(s) || s->envelope.reverse_path[0] == '\0' || smtp_envelope_status(&s->envelope) != OK) {
        return;
    }
    enum err e = waiting_notice_deliver(s);
    if (e != OK) {
        log_info("smtp.no_delay_notice",
                 "a message is waiting for space in a full mailbox, and its sender could not be notified",
                 LOG_STR("id", s->envelope.id), LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
                 LOG_ERR(e));
    }
}
