#include "frontend/imap/imap_copy.h"
#include "frontend/imap/imap_sieve_event.h"
#include "frontend/imap/imap_junk.h"
#include "frontend/imap/imap_sync.h"
#include "proto/base/scope.h"
#include "proto/rpc/flags.h"

/* One step of at most 1,000 messages, which moves all or none. COPYUID goes out before the EXPUNGE responses (RFC 6851,
 * 4.3). */
static enum err move_chunk(struct imap_session *s, const struct copy_request *req, const struct uidset *chunk,
                           uint32_t *io_moved)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED(imap_copied_fini) struct imap_copied moved = {0};
    const char *code = NULL;
    bool was_dirty = s->dirty;
    s->dirty = true; /* unless all of them go to another mailbox of the account: then the result says everything */
    TRY(imap_copy_step(s, *req, chunk, &moved));
    if (moved.source.n == 0) {
        return OK;
    }
    imap_junk_copied(s, &(struct imap_location){req->to, req->folder}, &moved);
    TRY(imap_copied_code(&moved, &arena, &code));
    if (code != NULL) {
        struct imap_reply untagged = {.code = code, .text = "Moved"};
        imap_write_reply(s, slice_make(NULL, 0), NULL, &untagged);
    }
    *io_moved += uidset_count(&moved.source);
    TRY(imap_view_vanish(s->view, &moved.source));
    if (req->to->id.v == req->from->id.v && moved.to.v != req->mailbox.v &&
        uidset_count(&moved.source) == uidset_count(chunk)) {
        TRY(imap_view_own_add(s->view, moved.modseq, NULL));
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
    uint32_t wanted = uidset_count(&uids);
    if (wanted == 0) {
        return OK;
    }
    struct copy_request req;
    TRY(imap_copy_request(s, cmd, &req));
    req.move = true;
    while (s->out.err == OK) {
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        if (!more) {
            break;
        }
        TRY(move_chunk(s, &req, &chunk, &moved));
    }
    if (moved == 0) { /* RFC 2180, 4.4.1: as with COPY */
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
