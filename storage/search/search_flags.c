#include "storage/search/search_flags.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/summary.h"
#include "storage/mailbox/uids.h"

/* Whether a key has the answer `wanted` only for messages of the kind. */
static bool implies(const Pb__SearchKey *k, bool wanted, enum uids_kind kind)
{
    uint64_t set = kind == UIDS_DELETED ? FLAG_DELETED : 0;
    uint64_t clear = kind == UIDS_UNSEEN ? FLAG_SEEN : 0;
    if (k->op == PB__SEARCH_KEY__OP__FLAGS && wanted) {
        return ((k->flags_set & set) | (k->flags_clear & clear)) != 0;
    }
    if (k->op == PB__SEARCH_KEY__OP__FLAGS) {
        return k->flags_set == clear && k->flags_clear == set;
    }
    if (k->op != PB__SEARCH_KEY__OP__AND && k->op != PB__SEARCH_KEY__OP__OR && k->op != PB__SEARCH_KEY__OP__NOT) {
        return false;
    }
    size_t n = 0;
    for (size_t i = 0; i < k->n_children; i++) {
        n += implies(k->children[i], wanted != (k->op == PB__SEARCH_KEY__OP__NOT), kind);
    }
    /* All children have the answer when AND is true or OR is false. Else any one of them may be the reason. */
    bool all_agree = wanted == (k->op == PB__SEARCH_KEY__OP__AND);
    return n > 0 && (all_agree || n == k->n_children);
}

/* The kind with the fewest messages that all matches belong to. UIDS_ALL: none is worth reading. Without a summary only
 * one that has no messages is. */
static enum uids_kind narrowest_kind(const struct search *s, const Pb__SearchKey *key, const struct mailbox_row *row)
{
    static const enum uids_kind kinds[] = {UIDS_UNSEEN, UIDS_DELETED};
    enum uids_kind best = UIDS_ALL;
    uint32_t fewest = s->narrowed ? u32_min(uidset_count(&s->narrow), row->messages) : row->messages;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        uint32_t n = uids_count(row, kinds[i]);
        if (n < fewest && (n == 0 || row->summarized == SUMMARY_WHOLE) && implies(key, true, kinds[i])) {
            best = kinds[i];
            fewest = n;
        }
    }
    return best;
}

enum err search_narrow_by_flags(struct search *s, const Pb__SearchKey *key, const struct mailbox_row *row,
                                uint32_t from_uid, uint32_t *out_rest)
{
    struct uids_query q = {
        .store = s->store,
        .account = s->account,
        .mailbox = s->mailbox,
        .row = row,
        .kind = narrowest_kind(s, key, row),
        .from_uid = u32_max(from_uid, s->uid_min),
        .runs_max = SEARCH_RUNS_MAX,
    };
    SCOPED_UIDSET(uids);
    if (q.kind == UIDS_ALL) {
        *out_rest = 0;
        return OK;
    }
    TRY(uids_read(&q, &uids, out_rest));
    return search_narrow(s, &uids);
}
