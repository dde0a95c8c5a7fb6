#include "frontend/imap/selected/imap_expunge.h"

#include "frontend/imap/session/imap_search_read.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

/* A set of up to this many runs is sent with the search. For a larger set the whole mailbox is searched. */
#define FEW_RUNS 1000

/* Finds the messages with \Deleted among all, or among those in `within`; also those that the client does not know
 * yet. Without any, nothing needs to be written. */
static enum err find_deleted(struct imap_session *s, const struct uidset *within, struct uidset *out)
{
    Pb__SearchKey deleted = PB__SEARCH_KEY__INIT;
    Pb__SearchKey uids = PB__SEARCH_KEY__INIT;
    Pb__SearchKey both = PB__SEARCH_KEY__INIT;
    Pb__SearchKey *children[] = {&uids, &deleted};
    uint64_t modseq;
    deleted.op = PB__SEARCH_KEY__OP__FLAGS;
    deleted.flags_set = FLAG_DELETED;
    if (within == NULL || within->n > FEW_RUNS) {
        return imap_search_uids(s, &deleted, out, &modseq);
    }
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    uids.op = PB__SEARCH_KEY__OP__UIDS;
    TRY(imap_put_uids(within, &arena, &uids.uids));
    both.op = PB__SEARCH_KEY__OP__AND;
    both.children = children;
    both.n_children = 2;
    return imap_search_uids(s, &both, out, &modseq);
}

static enum err expunge_chunk(struct imap_session *s, const struct uidset *chunk, bool only_deleted)
{
    Pb__OpExpunge req = PB__OP_EXPUNGE__INIT;
    req.account = imap_selected_account(s)->id.v;
    req.mailbox = s->view->mailbox.v;
    req.only_deleted = only_deleted;
    const Pb__OpExpungeResult *r = NULL;
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_UIDSET(gone);
    TRY(imap_put_uids(chunk, &arena, &req.uids));
    TRY(imap_call(s, imap_selected_account(s), rpc_expunge(&req, &r), &arena, &reply));
    TRY(imap_get_uids(&r->uids, &gone));
    TRY(imap_view_vanish(s->view, &gone));
    return gone.n > 0 ? imap_view_own_add(s->view, r->modseq, NULL) : OK;
}

static enum err expunge_all(struct imap_session *s, const struct uidset *uids)
{
    SCOPED_UIDSET(chunk);
    struct imap_chunks chunks = {.set = uids};
    bool more = true;
    for (;;) {
        TRY(imap_chunk_next(&chunks, OP_UIDS_MAX, &chunk, &more));
        if (!more) {
            return OK;
        }
        TRY(expunge_chunk(s, &chunk, true));
    }
}

enum err imap_expunge(struct imap_session *s, const struct uidset *within)
{
    SCOPED_UIDSET(deleted);
    SCOPED_UIDSET(chosen);
    if (!imap_view_allows(s->view, RIGHT_EXPUNGE)) {
        return ERR_PERM;
    }
    TRY(find_deleted(s, within, &deleted));
    if (within == NULL) {
        TRY(uidset_copy(&chosen, &deleted));
    } else {
        TRY(uidset_intersect(&chosen, &deleted, within));
    }
    return expunge_all(s, &chosen);
}

enum err imap_expunge_now(struct imap_session *s, const struct uidset *uids)
{
    return expunge_chunk(s, uids, false);
}
