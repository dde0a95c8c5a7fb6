#include "frontend/imap/imap_copy.h"
#include "frontend/imap/imap_sieve_event.h"
#include "frontend/imap/imap_junk.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/rpc/flags.h"

static enum err send_copy(struct imap_session *s, Pb__OpCopy *req, const struct uidset *chunk,
                          struct imap_copied *copied)
{
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    TRY(imap_put_uids(chunk, &arena, &req->uids));
    TRY(imap_call(s, imap_selected_account(s), METHOD_COPY, &req->base, &arena, &reply));
    if (req->undo) {
        return OK;
    }
    const Pb__OpCopyResult *r = (const Pb__OpCopyResult *)reply.message;
    s->dirty = s->dirty || r->to_mailbox == req->mailbox;
    return imap_copied_add(copied, r);
}

/* RFC 3501, 6.4.7: COPY copies all or nothing. If this call fails as well, storage undoes the copy after a while. */
static void copy_undo(struct imap_session *s, Pb__OpCopy *req)
{
    SCOPED_UIDSET(none);
    req->undo = true;
    req->last = false;
    (void)!send_copy(s, req, &none, NULL);
}

/* Up to OP_UIDS_MAX messages are one operation. More are copied in steps under one id, and clients see none of the
 * copies before the last step. */
static enum err copy_steps(struct imap_session *s, Pb__OpCopy *req, const struct uidset *uids,
                           struct imap_copied *copied)
{
    SCOPED_UIDSET(chunk);
    struct imap_chunks chunks = {.set = uids};
    bool more = true;
    for (uint32_t left = uidset_count(uids); left > 0;) {
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        left -= uidset_count(&chunk);
        req->last = left == 0;
        TRY(send_copy(s, req, &chunk, copied));
    }
    return OK;
}

static enum err copy_all(struct imap_session *s, const char *to, const struct uidset *uids, struct imap_copied *copied)
{
    struct u128 id = rng_u128(rng_system());
    Pb__OpCopy req = PB__OP_COPY__INIT;
    req.account = imap_selected_account(s)->id.v;
    req.mailbox = s->view->mailbox.v;
    req.to = (char *)(uintptr_t)to;
    if (uidset_count(uids) > OP_UIDS_MAX) {
        req.copy_id.data = id.b;
        req.copy_id.len = sizeof(id.b);
    }
    enum err e = copy_steps(s, &req, uids, copied);
    if (e != OK && req.copy_id.len > 0) {
        copy_undo(s, &req);
    }
    return e;
}

static enum err copy_messages(struct imap_session *s, struct imap_command *cmd, const struct uidset *uids)
{
    const struct imap_copy_args *a = cmd->args;
    const char *code = NULL;
    SCOPED(imap_copied_fini) struct imap_copied copied = {0};
    struct imap_location to;
    TRY(imap_locate(s, a->to, cmd->arena, &to));
    if (to.account->id.v != imap_selected_account(s)->id.v) {
        return ERR_UNSUPPORTED;
    }
    TRY(copy_all(s, to.name, uids, &copied));
    imap_junk_copied(s, &to, &copied);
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
