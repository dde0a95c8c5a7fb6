#include "frontend/imap/imap_copy.h"
#include "frontend/imap/imap_sieve_event.h"
#include "frontend/imap/imap_junk.h"
#include "frontend/imap/imap_sync.h"
#include "proto/base/scope.h"
#include "proto/rpc/flags.h"

/* One atomic step of at most 1,000 messages. COPYUID goes out before the EXPUNGE responses (RFC 6851, 4.3). */
static enum err move_chunk(struct imap_session *s, const struct imap_location *to, const struct uidset *chunk,
                           uint32_t *io_moved)
{
    Pb__OpMove req = PB__OP_MOVE__INIT;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    SCOPED(imap_copied_fini) struct imap_copied moved = {0};
    const char *code = NULL;
    req.account = imap_selected_account(s)->id.v;
    req.mailbox = s->view->mailbox.v;
    req.to = (char *)(uintptr_t)to->name;
    TRY(imap_put_uids(chunk, &arena, &req.uids));
    bool was_dirty = s->dirty;
    s->dirty = true; /* unless all of them leave the mailbox: then the result says everything */
    TRY(imap_call(s, imap_selected_account(s), METHOD_MOVE, &req.base, &arena, &reply));
    const Pb__OpCopyResult *r = (const Pb__OpCopyResult *)reply.message;
    TRY(imap_copied_add(&moved, r));
    imap_junk_copied(s, to, &moved);
    TRY(imap_copied_code(&moved, &arena, &code));
    if (code != NULL) {
        struct imap_reply untagged = {.code = code, .text = "Moved"};
        imap_write_reply(s, slice_make(NULL, 0), NULL, &untagged);
    }
    *io_moved += uidset_count(&moved.source);
    TRY(imap_view_vanish(s->view, &moved.source));
    if (r->to_mailbox != req.mailbox && uidset_count(&moved.source) == uidset_count(chunk)) {
        TRY(imap_view_own_add(s->view, r->modseq, NULL));
        s->dirty = was_dirty;
    }
    imap_sieve_event_copied(s, &moved);
    return imap_announce_expunges(s);
}

static enum err move_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_copy_args *a = cmd->args;
    SCOPED_UIDSET(uids);
    SCOPED_UIDSET(chunk);
    struct imap_chunks chunks = {.set = &uids};
    uint32_t moved = 0;
    bool more = true;
    cmd->about = IMAP_ABOUT_TARGET;
    TRY(imap_resolve(s, cmd, &a->set, &uids));
    struct imap_location to;
    TRY(imap_locate(s, a->to, cmd->arena, &to));
    if (to.account->id.v != imap_selected_account(s)->id.v) {
        return ERR_UNSUPPORTED;
    }
    uint32_t wanted = uidset_count(&uids);
    while (s->out.err == OK) {
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        if (!more) {
            break;
        }
        TRY(move_chunk(s, &to, &chunk, &moved));
    }
    if (moved == 0 && wanted > 0) { /* RFC 2180, 4.4.1: as with COPY */
        return imap_no(cmd, "EXPUNGEISSUED", "None of the messages exists any more");
    }
    if (moved < wanted) {
        return imap_ok(cmd, NULL, "Moved what still existed");
    }
    return OK;
}

IMAP_CMD(move) = {
    .name = "MOVE",
    .capability = "MOVE",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_WRITE,
    .limits = IMAP_LIMITS_KEYWORDS,
    .parse = imap_parse_copy,
    .run = move_run,
};
