#include "deploy/admin/verbs/transition/left_address.h"

#include "deploy/admin/verbs/accounts/removed.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/alias_mark.h"
#include "proto/base/assert.h"

/* This mark says that every kept account has been given a mark. No alias has this name or that of a user's mark,
 * because an address has no space. */
#define ALL_MARKED "all users"

static enum err left_name(struct verb *v, const char *address, const char **out)
{
    *out = arena_printf(&v->arena, "user %s", address);
    TRY_ALLOC(*out);
    return OK;
}

enum err verb_left_address_put(struct verb *v, const char *address, struct verb_left_address left)
{
    Pb__AliasMark mark = PB__ALIAS_MARK__INIT;
    mark.id = left.account;
    mark.shard = left.shard.v;
    mark.elsewhere = left.elsewhere;
    TRY(left_name(v, address, &address));
    return verb_alias_mark_put(v, address, mark);
}

enum err verb_left_address_get(struct verb *v, const char *address, struct verb_left_address *out)
{
    const Pb__AliasMark *mark;
    TRY(left_name(v, address, &address));
    TRY(verb_alias_mark_get(v, address, 0, &mark));
    *out = (struct verb_left_address){.account = 0};
    if (mark != NULL) {
        *out = (struct verb_left_address){mark->id, {mark->shard}, mark->elsewhere != 0};
    }
    return OK;
}

enum err verb_left_address_end(struct verb *v, const char *address)
{
    TRY(left_name(v, address, &address));
    return verb_alias_mark_end(v, address);
}

/* A removal below LEVEL_ENDED_GRANTS does not show whether the address has gone on to exist at another server. */
static enum err unmarked_account_mark(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *removed, void *)
{
    struct verb_left_address left;
    TRY(verb_left_address_get(v, removed->name, &left));
    if (left.account != 0) {
        return OK;
    }
    return verb_left_address_put(v, removed->name, (struct verb_left_address){removed->account, shard, true});
}

/* The accounts that were removed below LEVEL_ENDED_GRANTS get their marks when the first caller needs them. */
static enum err marks_complete(struct verb *v)
{
    VERB_OWN_ARENA(v);
    Pb__AliasMark done = PB__ALIAS_MARK__INIT;
    const Pb__AliasMark *stored;
    TRY(verb_alias_mark_get(v, ALL_MARKED, 0, &stored));
    if (stored != NULL) {
        return OK;
    }
    TRY(verb_removed_list_unscoped(v, unmarked_account_mark, NULL));
    done.id = 1;
    return verb_alias_mark_put(v, ALL_MARKED, done);
}

enum err verb_left_addresses_find(struct verb *v, const char *const *addresses, size_t n, bool *io_found)
{
    VERB_OWN_ARENA(v);
    const char *names[VERB_LEFT_ADDRESSES_MAX];
    ASSERT(n <= VERB_LEFT_ADDRESSES_MAX);
    TRY(verb_require(v, FEATURE_ENDED_GRANTS));
    TRY(marks_complete(v));
    for (size_t i = 0; i < n; i++) {
        TRY(left_name(v, addresses[i], &names[i]));
    }
    return verb_alias_marks_find(v, names, n, io_found);
}

enum err verb_left_address_is_restorable(struct verb *v, const char *address, bool *out)
{
    struct verb_left_address left;
    const enum err e = verb_require(v, FEATURE_ENDED_GRANTS);
    if (e == ERR_UNSUPPORTED) {
        return verb_removed_had_name(v, address, out);
    }
    TRY(e);
    TRY(marks_complete(v));
    TRY(verb_left_address_get(v, address, &left));
    if (left.account == 0) {
        *out = false;
        return OK;
    }
    return verb_removed_shard_had_name(v, left.shard, address, out);
}
