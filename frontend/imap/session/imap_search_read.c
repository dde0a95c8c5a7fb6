#include "frontend/imap/session/imap_search_read.h"

#include "frontend/imap/session/imap_search_split.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define BUDGET_MS 500
#define ROUNDS_MAX 100000

struct mailbox_search {
    struct imap_session *s;
    struct account_ref *account;
    struct mailbox_id mailbox;
    uint64_t highestmodseq; /* of the mailbox, in the latest answer */
    bool has_begun;
};

/* One step: storage answers within the budget and says where to go on. */
static enum err search_step(struct mailbox_search *m, Pb__ReadSearch *req, struct uidset *out, uint64_t *io_modseq)
{
    const Pb__ReadSearchResult *r = NULL;
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_UIDSET(found);
    TRY(imap_call(m->s, m->account, rpc_search(req, &r), &arena, &reply));
    TRY(imap_get_uids(&r->uids, &found));
    TRY(uidset_union(out, &found));
    if (r->next_uid != 0 && r->next_uid <= req->from_uid && r->pause_id == 0) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    *io_modseq = u64_max(r->modseq, *io_modseq);
    m->highestmodseq = r->highestmodseq;
    req->from_uid = r->next_uid;
    req->pause_id = r->pause_id;
    return OK;
}

static enum err search_steps(void *ctx, Pb__SearchKey *key, struct uidset *out, uint64_t *out_modseq)
{
    struct mailbox_search *m = ctx;
    Pb__ReadSearch req = PB__READ_SEARCH__INIT;
    uint64_t modseq = 0;
    if (m->has_begun) { /* a split program ends when its client has gone */
        TRY(m->s->out.err);
    }
    m->has_begun = true;
    req.account = m->account->id.v;
    req.mailbox = m->mailbox.v;
    req.key = key;
    req.budget_ms = BUDGET_MS;
    req.may_pause = true;
    uidset_clear(out);
    for (unsigned i = 0; i < ROUNDS_MAX; i++) {
        TRY(search_step(m, &req, out, &modseq));
        if (req.from_uid == 0) {
            *out_modseq = modseq;
            return OK;
        }
    }
    return ERR_LIMIT;
}

enum err imap_search_mailbox(struct imap_session *s, struct account_ref *account, struct mailbox_id mailbox,
                             Pb__SearchKey *key, struct uidset *out, uint64_t *out_modseq)
{
    struct mailbox_search m = {.s = s, .account = account, .mailbox = mailbox};
    return imap_search_split(key, search_steps, &m, out, out_modseq);
}

enum err imap_search_uids(struct imap_session *s, Pb__SearchKey *key, struct uidset *out, uint64_t *out_modseq)
{
    struct mailbox_search m = {.s = s, .account = imap_selected_account(s), .mailbox = s->view->mailbox};
    TRY(imap_search_split(key, search_steps, &m, out, out_modseq));
    /* A message that was expunged since the last sync is missing from the result, but keeps its number. The hint about
     * it may come too late for the tagged reply, which has to say EXPUNGEISSUED then. */
    s->dirty = s->dirty || m.highestmodseq > s->view->modseq;
    return OK;
}
