#include "frontend/imap/copy/imap_copy_undo.h"

#include "frontend/imap/session/imap_search_read.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

/* Whether storage has refused the step. After other errors an attempt may have been carried out, or be on its way. */
static bool is_refusal(enum err e)
{
    return e == ERR_QUOTA || e == ERR_LIMIT || e == ERR_NOTFOUND || e == ERR_STALE || e == ERR_PERM ||
           e == ERR_LOCKED || e == ERR_FULL || e == ERR_INVAL || e == ERR_UNSUPPORTED;
}

/* A guest may have lost its rights, so the reads are the owner's. The client gets nothing of them. */
static struct account_ref owner_of(const struct account_ref *account)
{
    struct account_ref owner = *account;
    owner.actor = NULL;
    return owner;
}

/* From the first UID to the last: the set itself may be too large for a request. */
static enum err put_span(const struct uidset *uids, struct arena *arena, ProtobufCBinaryData *out)
{
    SCOPED_UIDSET(span);
    TRY(uidset_add_range(&span, uidset_next(uids, 0), uidset_max(uids)));
    return imap_put_uids(&span, arena, out);
}

/* ERR_STALE: they have a UID in common. */
static enum err check_disjoint(const struct uidset *a, const struct uidset *b)
{
    SCOPED_UIDSET(both);
    TRY(uidset_intersect(&both, a, b));
    if (both.n > 0) {
        return ERR_STALE;
    }
    return OK;
}

/* --- the originals --- */

static enum err check_not_expunged(struct imap_session *s, const struct imap_failed_copy *c, struct arena *arena)
{
    struct account_ref source = owner_of(c->req.from);
    Pb__ReadVanished req = PB__READ_VANISHED__INIT;
    const Pb__ReadVanishedResult *r = NULL;
    SCOPED_REPLY(reply);
    SCOPED_UIDSET(gone);
    req.account = source.id.v;
    req.mailbox = c->req.mailbox.v;
    req.since = c->source_modseq;
    req.pages = true;
    TRY(put_span(&c->copied->source, arena, &req.known));
    TRY(imap_call(s, &source, rpc_vanished(&req, &r), arena, &reply));
    if (r->next_uid != 0) { /* more than a page of them */
        return ERR_STALE;
    }
    TRY(imap_get_uids(&r->vanished, &gone));
    return check_disjoint(&gone, &c->copied->source);
}

static enum err check_not_marked(struct imap_session *s, const struct imap_failed_copy *c)
{
    struct account_ref source = owner_of(c->req.from);
    Pb__SearchKey deleted = PB__SEARCH_KEY__INIT;
    Pb__SearchKey changed = PB__SEARCH_KEY__INIT;
    Pb__SearchKey both = PB__SEARCH_KEY__INIT;
    Pb__SearchKey *children[] = {&deleted, &changed};
    uint64_t modseq;
    SCOPED_UIDSET(marked);
    deleted.op = PB__SEARCH_KEY__OP__FLAGS;
    deleted.flags_set = FLAG_DELETED;
    changed.op = PB__SEARCH_KEY__OP__MODSEQ;
    changed.number = c->source_modseq + 1;
    both.op = PB__SEARCH_KEY__OP__AND;
    both.children = children;
    both.n_children = 2;
    TRY(imap_search_mailbox(s, &source, c->req.mailbox, &both, &marked, &modseq));
    return check_disjoint(&marked, &c->copied->source);
}

/* --- the copies --- */

/* Takes what an entry has removed out of io_left. ERR_NOTFOUND: the source, or the copy's record, is gone. */
static enum err undo_step(struct imap_session *s, const struct imap_failed_copy *c, struct uidset *io_left)
{
    struct copy_request req = c->req;
    const Pb__OpCopyResult *r;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_UIDSET(removed);
    TRY(check_not_marked(s, c));
    TRY(check_not_expunged(s, c, &arena));
    TRY(put_span(&c->copied->source, &arena, &req.uids));
    TRY(copy_undo_call(s->cfg->backend, &req, &arena, &r));
    if (r->to_mailbox == 0) {
        return ERR_NOTFOUND;
    }
    TRY(imap_get_uids(&r->dest_uids, &removed));
    return uidset_subtract(io_left, &removed);
}

static enum err undo_steps(struct imap_session *s, const struct imap_failed_copy *c, struct uidset *io_left)
{
    for (uint32_t steps = uidset_count(io_left) / OP_UIDS_MAX + 1; steps > 0 && io_left->n > 0; steps--) {
        TRY(undo_step(s, c, io_left));
    }
    return OK;
}

/* Others may have expunged the copies that the undo has left, or deleted the destination. */
static enum err check_gone(struct imap_session *s, const struct imap_failed_copy *c, const struct uidset *left)
{
    struct account_ref target = owner_of(c->req.to);
    Pb__SearchKey key = PB__SEARCH_KEY__INIT;
    uint64_t modseq;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_UIDSET(there);
    key.op = PB__SEARCH_KEY__OP__UIDS;
    TRY(put_span(left, &arena, &key.uids));
    enum err e = imap_search_mailbox(s, &target, c->copied->to, &key, &there, &modseq);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    return check_disjoint(&there, left);
}

enum err imap_copy_undo(struct imap_session *s, const struct imap_failed_copy *c)
{
    SCOPED_UIDSET(left);
    if (!is_refusal(c->error)) {
        return c->error;
    }
    TRY(uidset_copy(&left, &c->copied->dest));
    enum err e = undo_steps(s, c, &left);
    if (e == ERR_NOTFOUND || e == ERR_STALE || (e == OK && left.n > 0)) {
        return check_gone(s, c, &left);
    }
    return e;
}
