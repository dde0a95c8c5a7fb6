#include "frontend/imap/session/imap_search_read.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define BUDGET_MS 500
#define ROUNDS_MAX 100000

struct modseqs {
    uint64_t matches; /* the highest of theirs */
    uint64_t mailbox;
};

/* One step: storage answers within the budget and says where to go on. */
static enum err search_step(struct imap_session *s, struct account_ref *account, Pb__ReadSearch *req,
                            struct uidset *out, struct modseqs *io)
{
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_UIDSET(found);
    TRY(imap_call(s, account, METHOD_SEARCH, &req->base, &arena, &reply));
    const Pb__ReadSearchResult *r = (const Pb__ReadSearchResult *)reply.message;
    TRY(imap_get_uids(&r->uids, &found));
    TRY(uidset_union(out, &found));
    if (r->next_uid != 0 && r->next_uid <= req->from_uid) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    io->matches = u64_max(r->modseq, io->matches);
    io->mailbox = r->highestmodseq;
    req->from_uid = r->next_uid;
    return OK;
}

static enum err search_steps(struct imap_session *s, struct account_ref *account, struct mailbox_id mailbox,
                             Pb__SearchKey *key, struct uidset *out, struct modseqs *io)
{
    Pb__ReadSearch req = PB__READ_SEARCH__INIT;
    req.account = account->id.v;
    req.mailbox = mailbox.v;
    req.key = key;
    req.budget_ms = BUDGET_MS;
    uidset_clear(out);
    for (unsigned i = 0; i < ROUNDS_MAX; i++) {
        TRY(search_step(s, account, &req, out, io));
        if (req.from_uid == 0) {
            return OK;
        }
    }
    return ERR_LIMIT;
}

enum err imap_search_mailbox(struct imap_session *s, struct account_ref *account, struct mailbox_id mailbox,
                             Pb__SearchKey *key, struct uidset *out, uint64_t *out_modseq)
{
    struct modseqs modseqs = {0};
    TRY(search_steps(s, account, mailbox, key, out, &modseqs));
    *out_modseq = modseqs.matches;
    return OK;
}

enum err imap_search_uids(struct imap_session *s, Pb__SearchKey *key, struct uidset *out, uint64_t *out_modseq)
{
    struct modseqs modseqs = {0};
    TRY(search_steps(s, imap_selected_account(s), s->view->mailbox, key, out, &modseqs));
    /* A message that was expunged since the last sync is missing from the result, but keeps its number. The hint about
     * it may come too late for the tagged reply, which has to say EXPUNGEISSUED then. */
    s->dirty = s->dirty || modseqs.mailbox > s->view->modseq;
    *out_modseq = modseqs.matches;
    return OK;
}
