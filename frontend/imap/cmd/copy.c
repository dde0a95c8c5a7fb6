#include "frontend/imap/copy/imap_copy_undo.h"
#include "frontend/imap/sieve/imap_sieve_event.h"
#include "frontend/imap/copy/imap_junk.h"
#include "frontend/imap/mailboxes/imap_quota.h"
#include "frontend/imap/selected/imap_select.h"
#include "proto/base/log.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

static enum err copy_steps(struct imap_session *s, struct copy_request req, const struct uidset *uids,
                           struct imap_copied *copied)
{
    SCOPED_UIDSET(chunk);
    struct imap_chunks chunks = {.set = uids};
    bool more = true;
    for (uint32_t left = uidset_count(uids); left > 0; req.continues = true) {
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        left -= uidset_count(&chunk);
        req.last = left == 0;
        TRY(imap_copy_step(s, req, &chunk, copied));
        s->dirty = s->dirty || imap_is_selected(s, req.to, copied->to.v);
        imap_copy_keep_alive(s, &req, left);
    }
    return OK;
}

/* A NO would say that the destination is as it was. So the command gets no answer, as after a crash. */
static void end_incomplete(struct imap_session *s, struct imap_command *cmd, const struct imap_failed_copy *c,
                           enum err why)
{
    log_warn("imap.copy_incomplete", "a COPY failed, and the messages that it had already copied could not be removed",
             LOG_STR("user", s->account.name), LOG_STR("mailbox", c->req.folder),
             LOG_U64("messages", uidset_count(&c->copied->dest)), LOG_STR("step", err_text(c->error)),
             LOG_STR("ip", conn_peer_ip(s->conn)), LOG_U64("conn", conn_id(s->conn)), LOG_ERR(why));
    imap_bye(s, "[UNAVAILABLE] The COPY is incomplete: some of the messages may be in the destination", "unavailable");
    cmd->reply = (struct imap_reply){.status = IMAP_STATUS_NO, .silent = true};
}

/* RFC 3501, 6.4.7: COPY copies all or nothing. More than OP_UIDS_MAX messages are copied in steps under one id, which
 * are undone if one fails. The quota is checked first, so that the usual refusal shows no copies at all. */
static enum err copy_large(struct imap_session *s, struct imap_command *cmd, struct copy_request req,
                           const struct uidset *uids, struct imap_copied *copied)
{
    const struct u128 id = rng_u128(rng_system());
    const Pb__MailboxInfo *source;
    req.copy_id = &id;
    enum err e = imap_selected_info(s, cmd->arena, &source);
    if (e == ERR_NOTFOUND) { /* no reason for TRYCREATE */
        return ERR_STALE;
    }
    TRY(e);
    TRY(imap_quota_check_room(s, &(struct imap_location){req.to, req.folder}, uids));
    struct imap_failed_copy failed = {.req = req, .copied = copied, .source_modseq = source->highestmodseq};
    failed.error = copy_steps(s, req, uids, copied);
    if (failed.error == OK) {
        return OK;
    }
    e = imap_copy_undo(s, &failed);
    if (e != OK) {
        end_incomplete(s, cmd, &failed, e);
    }
    return failed.error;
}

static enum err copy_messages(struct imap_session *s, struct imap_command *cmd, const struct uidset *uids)
{
    const char *code = NULL;
    SCOPED(imap_copied_fini) struct imap_copied copied = {0};
    struct copy_request req;
    TRY(imap_copy_request(s, cmd, &req));
    if (uidset_count(uids) > OP_UIDS_MAX) {
        TRY(copy_large(s, cmd, req, uids, &copied));
    } else {
        TRY(copy_steps(s, req, uids, &copied));
    }
    imap_junk_copied(s, &(struct imap_location){req.to, req.folder}, &copied);
    imap_sieve_event_copied(s, &copied);
    s->dirty = s->dirty || uidset_count(&copied.source) < uidset_count(uids); /* others have expunged some */
    TRY(imap_copied_code(&copied, cmd->arena, &code));
    if (copied.source.n == 0) { /* RFC 2180, 4.4.1: what the client sees was expunged by somebody else */
        return imap_no(cmd, "EXPUNGEISSUED", "None of the messages exists any more");
    }
    if (uidset_count(&copied.source) < uidset_count(uids)) {
        return imap_ok(cmd, code, "Copied what still existed");
    }
    return imap_ok(cmd, code, NULL);
}

static enum err copy_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_copy_args *a = cmd->args;
    SCOPED_UIDSET(uids);
    cmd->about = IMAP_ABOUT_TARGET;
    TRY(imap_resolve(s, cmd, &a->set, &uids));
    if (uids.n > 0) {
        return copy_messages(s, cmd, &uids);
    }
    return OK;
}

IMAP_CMD(copy) = {
    .name = "COPY",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID,
    .limits = IMAP_LIMITS_KEYWORDS,
    .parse = imap_parse_copy,
    .run = copy_run,
};
