/* Rights: each hangs at a mailbox or at the root and has its grantee, and the counts are their sums. Pointers can be
 * read, and are within their bound. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/rights.h"
#include "storage/mailbox/share_pointer.h"
#include "storage/mailbox/tree.h"

struct rights_walk {
    struct check_account *a;
    struct counts grantees; /* (grantee, 0): references by rows of rights */
    struct rights_totals sum;
    uint32_t referred; /* grantees that those rows name */
    uint32_t pointers;
};

static void rights_walk_fini(struct rights_walk *w)
{
    counts_fini(&w->grantees);
}

static enum err node_may_have_rights(struct check_account *a, uint32_t node, bool *out)
{
    struct key k;
    struct slice up;
    struct tree_entry entry = {.mailbox = 0};
    bool found = false;
    key_mailbox(&k, &a->run->store, a->id, ACCOUNT_NODES, node);
    TRY(check_get(a->run, &k, &up, &found));
    if (found && up.n > 4 && up.n <= 4 + NAME_COMPONENT_BYTES_MAX) {
        TRY(check_found(tree_child(&a->run->store, a->id, get_le32(up.p), slice_sub(up, 4, up.n), &entry), &found));
    }
    *out = node == 0 || entry.mailbox != 0;
    return OK;
}

static enum err right_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct rights_walk *w = ctx;
    struct rights_row row;
    bool held = false;
    if (rest.n == 0) {
        return OK; /* the totals */
    }
    TRY(rights_decode(rest, value, &row));
    struct counted *grantee = counts_get(&w->grantees, row.grantee, 0);
    TRY_ALLOC(grantee);
    w->referred += grantee->refs++ == 0;
    w->sum.rows++;
    TRY(node_may_have_rights(w->a, row.node, &held));
    if (!held || row.grantee == w->a->id.v) {
        check_problem_row(w->a->run, prefix, rest,
                          "an access right names a missing mailbox, or is granted to the owner");
    }
    return OK;
}

static enum err grantee_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct rights_walk *w = ctx;
    struct grantee_row row;
    if (rest.n != sizeof(uint64_t)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(grantee_decode(value, &row));
    const struct counted *counted = counts_find(&w->grantees, get_be64(rest.p), 0);
    w->sum.grantees++;
    if (counted == NULL || counted->refs != row.folders) {
        check_problem_row(w->a->run, prefix, rest, "the stored number of folders that are shared with a user is wrong");
    }
    return OK;
}

static enum err pointer_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct rights_walk *w = ctx;
    if (!share_pointer_is_valid(rest, value) || ++w->pointers > SHARE_POINTERS_MAX) {
        check_problem_row(w->a->run, prefix, rest,
                          "a pointer to an owner of shared folders cannot be read, or there are too many pointers");
    }
    return OK;
}

enum err check_rights(struct check_account *a)
{
    struct key k;
    struct rights_totals totals;
    bool readable = false;
    SCOPED(rights_walk_fini) struct rights_walk w = {.a = a};
    counts_init(&w.grantees);
    key_account(&k, &a->run->store, a->id, ACCOUNT_SHARE_POINTERS);
    TRY(check_walk(a->run, &k, &w, pointer_row));
    key_account(&k, &a->run->store, a->id, ACCOUNT_RIGHTS);
    TRY(check_walk(a->run, &k, &w, right_row));
    key_account(&k, &a->run->store, a->id, ACCOUNT_GRANTEES);
    TRY(check_walk(a->run, &k, &w, grantee_row));
    TRY(check_found(rights_totals_get(&a->run->store, a->id, &totals), &readable));
    if (!readable || totals.rows != w.sum.rows || totals.grantees != w.sum.grantees || w.referred != w.sum.grantees) {
        check_problem(a->run, &k,
                      "an account's stored totals of folder access rights are wrong, or a grantee is missing");
    }
    return OK;
}
