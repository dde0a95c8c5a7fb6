/* The index of referrers has only rows that aliases and grants call for, and all of them once it is whole. */
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/referrers.h"

struct referrers_walk {
    struct check_run *run;
    enum dir_referrers_state state;
    struct counts derived; /* (hash, bytes) of a key behind the table */
    struct key table;
};

static void referrers_walk_fini(struct referrers_walk *w)
{
    counts_fini(&w->derived);
}

static enum err derived_note(const struct store *s, const struct key *k, void *ctx)
{
    struct referrers_walk *w = ctx;
    const struct slice rest = slice_sub(key_slice(k), w->table.n, k->n);
    struct slice value;
    bool found;
    (void)s;
    TRY(check_get(w->run, k, &value, &found));
    if (!found && w->state == DIR_REFERRERS_WHOLE) {
        check_problem(w->run, k, "the index of aliases and grants by target address lacks an alias or a grant");
    }
    if (found && counts_get(&w->derived, hash_stable(rest.p, rest.n), rest.n) == NULL) {
        return ERR_NOMEM;
    }
    return check_pause(w->run, k->n);
}

static enum err referrer_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct referrers_walk *w = ctx;
    const bool is_state = rest.n == 1 && rest.p[0] == 0;
    const uint64_t hash = hash_stable(rest.p, rest.n);
    if (!is_state && counts_covers(&w->derived, hash, rest.n) &&
        (value.n != 0 || counts_find(&w->derived, hash, rest.n) == NULL)) {
        check_count_problem(
            w->run, prefix, rest,
            "the index of aliases and grants by target address has an entry that matches no alias or grant");
    }
    return OK;
}

static enum err referrers_derive(struct referrers_walk *w)
{
    TRY(dir_referrers_state_get(&w->run->store, &w->state));
    if (w->state == DIR_REFERRERS_NONE) {
        return OK;
    }
    return dir_referrers_derive(&w->run->store, derived_note, w);
}

static enum err check_referrers_part(void *ctx, struct counts_part part)
{
    struct check_run *r = ctx;
    SCOPED(referrers_walk_fini) struct referrers_walk w = {.run = r};
    bool readable;
    counts_init(&w.derived);
    w.derived.part = part;
    dir_key(&w.table, &r->store, DIRECTORY_REFERRERS);
    TRY(check_found(referrers_derive(&w), &readable));
    if (!readable) {
        check_problem(
            r, &w.table,
            "the index of aliases and grants by target address cannot be compared with the aliases and grants");
        return OK;
    }
    return check_walk(r, &w.table, &w, referrer_row);
}

enum err check_referrers(struct check_run *r)
{
    struct key table;
    dir_key(&table, &r->store, DIRECTORY_REFERRERS);
    return check_in_parts(r, &table, UINT64_MAX, r, check_referrers_part);
}
