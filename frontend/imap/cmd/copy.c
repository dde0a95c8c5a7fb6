#include "frontend/imap/imap_copy.h"
#include "frontend/imap/imap_sieve_event.h"
#include "frontend/imap/imap_junk.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/rpc/flags.h"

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

/* RFC 3501, 6.4.7: COPY copies all or nothing. Up to OP_UIDS_MAX messages are one commit. More are copied in steps
 * under one id, which are undone if one fails. */
static enum err copy_all(struct imap_session *s, struct copy_request req, const struct uidset *uids,
                         struct imap_copied *copied)
{
    const struct u128 id = rng_u128(rng_system());
    if (uidset_count(uids) > OP_UIDS_MAX) {
        req.copy_id = &id;
    }
    enum err e = copy_steps(s, req, uids, copied);
    if (e != OK && req.copy_id != NULL) {
        copy_undo(s->cfg->backend, &req);
    }
    return e;
}

static enum err copy_messages(struct imap_session *s, struct imap_command *cmd, const struct uidset *uids)
{
    const char *code = NULL;
    SCOPED(imap_copied_fini) struct imap_copied copied = {0};
    struct copy_request req;
    TRY(imap_copy_request(s, cmd, &req));
    TRY(copy_all(s, req, uids, &copied));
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
