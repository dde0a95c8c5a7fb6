#include "frontend/imap/copy/imap_copy.h"
#include "frontend/imap/sieve/imap_sieve_event.h"
#include "frontend/imap/copy/imap_junk.h"
#include "frontend/imap/mailboxes/imap_quota.h"
#include "frontend/imap/selected/imap_sync.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

struct moving {
    struct copy_request req;
    struct imap_copied untold; /* for the COPYUID */
    uint32_t moved;
};

static void moving_fini(struct moving *m)
{
    imap_copied_fini(&m->untold);
}

/* Clients keep only one COPYUID of a command, so it comes after the last step. */
static enum err tell_copyuid(struct imap_session *s, struct imap_copied *untold)
{
    const char *code = NULL;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    TRY(imap_copied_code(untold, &arena, &code));
    if (code != NULL) {
        imap_write_reply(s, slice_make(NULL, 0), NULL, &(struct imap_reply){.code = code, .text = "Moved"});
    }
    uidset_clear(&untold->source);
    uidset_clear(&untold->dest);
    return OK;
}

static enum err untold_add(struct imap_session *s, struct imap_copied *untold, const struct imap_copied *step)
{
    if (step->uidvalidity != untold->uidvalidity) { /* another mailbox may have got the name meanwhile */
        TRY(tell_copyuid(s, untold));
        untold->uidvalidity = step->uidvalidity;
    }
    TRY(uidset_union(&untold->source, &step->source));
    return uidset_union(&untold->dest, &step->dest);
}

/* One step of at most 1,000 messages, which moves all or none. */
static enum err move_chunk(struct imap_session *s, struct moving *m, const struct uidset *chunk)
{
    const struct copy_request *req = &m->req;
    SCOPED(imap_copied_fini) struct imap_copied step = {0};
    bool was_dirty = s->dirty;
    s->dirty = true; /* unless all of them go to another mailbox of the account: then the result says everything */
    TRY(imap_copy_step(s, *req, chunk, &step));
    if (step.source.n == 0) {
        return OK;
    }
    imap_junk_copied(s, &(struct imap_location){req->to, req->folder}, &step);
    TRY(untold_add(s, &m->untold, &step));
    m->moved += uidset_count(&step.source);
    TRY(imap_view_vanish(s->view, &step.source));
    if (req->to->id.v == req->from->id.v && step.to.v != req->mailbox.v &&
        uidset_count(&step.source) == uidset_count(chunk)) {
        TRY(imap_view_own_add(s->view, step.modseq, NULL));
        s->dirty = was_dirty;
    }
    imap_sieve_event_copied(s, &step);
    return OK;
}

static enum err move_chunks(struct imap_session *s, struct moving *m, const struct uidset *uids)
{
    SCOPED_UIDSET(chunk);
    struct imap_chunks chunks = {.set = uids};
    bool more = true;
    for (uint32_t left = uidset_count(uids); left > 0 && s->out.err == OK;) {
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        TRY(move_chunk(s, m, &chunk));
        left -= uidset_count(&chunk);
        imap_copy_keep_alive(s, &m->req, left);
    }
    return OK;
}

/* COPYUID goes out before the EXPUNGE responses (RFC 6851, 4.3), also if a step fails. */
static enum err move_messages(struct imap_session *s, struct moving *m, const struct uidset *uids)
{
    if (m->req.to->id.v != m->req.from->id.v && uidset_count(uids) > OP_UIDS_MAX) {
        TRY(imap_quota_check_room(s, &(struct imap_location){m->req.to, m->req.folder}, uids));
    }
    enum err e = move_chunks(s, m, uids);
    TRY(tell_copyuid(s, &m->untold));
    TRY(imap_announce_expunges(s));
    return e;
}

static enum err move_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_copy_args *a = cmd->args;
    SCOPED_UIDSET(uids);
    SCOPED(moving_fini) struct moving m = {.moved = 0};
    cmd->about = IMAP_ABOUT_TARGET;
    TRY(imap_resolve(s, cmd, &a->set, &uids));
    if (uids.n == 0) {
        return OK;
    }
    TRY(imap_copy_request(s, cmd, &m.req));
    m.req.move = true;
    TRY(move_messages(s, &m, &uids));
    if (m.moved == 0) { /* RFC 2180, 4.4.1: as with COPY */
        return imap_no(cmd, "EXPUNGEISSUED", "None of the messages exists any more");
    }
    if (m.moved < uidset_count(&uids)) {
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
