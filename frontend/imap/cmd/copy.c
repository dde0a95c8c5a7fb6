#include "frontend/imap/copy/imap_copy.h"
#include "frontend/imap/sieve/imap_sieve_event.h"
#include "frontend/imap/copy/imap_junk.h"
#include "frontend/imap/mailboxes/imap_quota.h"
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

/* Returns whether storage has refused the request. After any other error, storage may have carried it out. */
static bool copy_is_refusal(enum err e)
{
    return e == ERR_QUOTA || e == ERR_LIMIT || e == ERR_NOTFOUND || e == ERR_STALE || e == ERR_PERM ||
           e == ERR_LOCKED || e == ERR_FULL || e == ERR_INVAL || e == ERR_UNSUPPORTED;
}

/* Ends the session without a reply to the command, as a crash would. A NO would promise that nothing was copied. */
static void copy_end_in_doubt(struct imap_session *s, struct imap_command *cmd, const struct copy_request *req,
                              enum err why)
{
    log_warn("imap.copy_in_doubt", "a large COPY failed, but the destination may have got its messages",
             LOG_STR("user", s->account.name), LOG_STR("mailbox", req->folder), LOG_STR("ip", conn_peer_ip(s->conn)),
             LOG_U64("conn", conn_id(s->conn)), LOG_ERR(why));
    imap_bye(s, "[UNAVAILABLE] The COPY was interrupted; check the destination before you repeat it", "unavailable");
    cmd->reply = (struct imap_reply){.status = IMAP_STATUS_NO, .silent = true};
}

/* RFC 9051, 6.4.7: COPY copies all messages or none. So more than OP_UIDS_MAX messages are staged in steps, and then
 * committed together. The quota is checked first, which saves that work in the most common refusal. */
static enum err copy_large(struct imap_session *s, struct imap_command *cmd, struct copy_request req,
                           const struct uidset *uids, struct imap_copied *copied)
{
    const struct u128 id = rng_u128(rng_system());
    req.copy_id = &id;
    req.staged = backend_has(s->cfg->backend, FEATURE_ATOMIC_COPY);
    TRY(imap_quota_check_room(s, &(struct imap_location){req.to, req.folder}, uids));
    enum err e = copy_steps(s, req, uids, copied);
    const bool commits = e == OK && req.staged;
    if (commits) {
        e = imap_copy_commit(s, &req, copied);
    }
    if (e == OK) {
        return OK;
    }
    if (copied->dest.n > 0 || (!copy_is_refusal(e) && (commits || !req.staged))) {
        copy_end_in_doubt(s, cmd, &req, e);
    } else if (req.staged && copy_is_refusal(e)) {
        (void)!copy_settle_call(s->cfg->backend, &req); /* The client needs the first error. */
    }
    return e;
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
