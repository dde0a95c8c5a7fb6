/* The rows of accounts that were removed and are kept, and the directory's rows of accounts that were renamed and of
 * the origins of aliases. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/alias_origin.h"
#include "storage/directory/renamed.h"
#include "storage/mailbox/restorable.h"
#include "storage/directory/alias_parts.h"

#define LIST_ARENA_BYTES (8 * 1024 * 1024)
#define NAME_ARENA_BYTES (64 * 1024)

enum err check_restorable(struct check_account *a, const struct key *row_key)
{
    struct restorable r;
    struct key k;
    struct slice value;
    bool found;
    TRY(check_found(restorable_get(&a->run->store, a->id, &r), &found));
    if (found) {
        restorable_time_key(&k, &a->run->store, &r);
        TRY(check_get(a->run, &k, &value, &found));
    }
    if (found != (a->row.state == ACCOUNT_RESTORABLE)) {
        check_problem(a->run, row_key, "an account is marked as restorable but has no removal record, or the reverse");
    }
    return OK;
}

static enum err removed_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct account_row row;
    bool found = false;
    (void)value;
    if (rest.n == 10) {
        TRY(check_found(account_get(&r->store, (struct account_id){get_be64(rest.p)}, &row), &found));
    }
    if (!found || row.state != ACCOUNT_RESTORABLE) {
        check_problem_row(r, prefix, rest, "a removal record belongs to no restorable account");
    }
    return OK;
}

static enum err removed_time_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct restorable kept;
    uint64_t hash;
    bool found = false;
    (void)value;
    if (rest.n == 16) {
        TRY(check_found(restorable_get(&r->store, (struct account_id){get_be64(rest.p + 8)}, &kept), &found));
    }
    if (!found || kept.removed_ms != get_be64(rest.p)) {
        check_problem_row(r, prefix, rest,
                          "the index of removal times has an entry that matches no restorable account");
        return OK;
    }
    TRY(check_found(restorable_index_verify(&r->store, &kept, &hash), &found));
    if (!found) {
        check_problem_row(r, prefix, rest, "a removed account is missing from the index of names");
    }
    return OK;
}

static enum err removed_name_verify(struct check_run *r, struct slice rest, struct slice value)
{
    struct restorable kept;
    uint64_t hash;
    if (rest.n == 0 && value.n == 8) {
        return restorable_oldest(&r->store, &kept);
    }
    if (rest.n != 16) {
        return ERR_NOTFOUND;
    }
    TRY(restorable_get(&r->store, (struct account_id){get_be64(rest.p + 8)}, &kept));
    TRY(restorable_index_verify(&r->store, &kept, &hash));
    return hash != 0 && hash == get_be64(rest.p) ? OK : ERR_NOTFOUND;
}

static enum err removed_name_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    bool found;
    TRY(check_found(removed_name_verify(r, rest, value), &found));
    if (!found) {
        check_problem_row(r, prefix, rest,
                          "the index of removed names has an entry that matches no restorable account");
    }
    return OK;
}

static enum err renamed_account(struct check_run *r, struct account_id a, struct dir_account *out)
{
    struct dir_name name;
    SCOPED_ARENA(arena, NAME_ARENA_BYTES);
    TRY(dir_renamed_get(&r->store, a, &arena, &name));
    return dir_account_get(&r->store, &name, out);
}

static enum err renamed_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct dir_account named;
    bool found = false;
    (void)value;
    if (rest.n == 8) {
        TRY(check_found(renamed_account(r, (struct account_id){get_be64(rest.p)}, &named), &found));
    }
    if (!found || named.account.v != get_be64(rest.p)) {
        check_problem_row(r, prefix, rest, "the record of a renamed account does not match the account's name");
    }
    return OK;
}

static enum err origin_verify(struct check_run *r, struct slice rest)
{
    struct dir_name name;
    struct dir_targets targets;
    Pb__AliasOrigin origin;
    uint8_t seq;
    SCOPED_ARENA(arena, LIST_ARENA_BYTES);
    TRY(dir_key_split(DIRECTORY_ALIAS_ORIGINS, rest, &name, &seq));
    if (name.local.n > DIR_LOCAL_BYTES_MAX || name.domain.n > DIR_DOMAIN_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(dir_alias_origin_get(&r->store, &name, &origin));
    return dir_alias_get(&r->store, &name, &arena, &targets);
}

static enum err origin_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    bool found;
    (void)value;
    TRY(check_found(origin_verify(r, rest), &found));
    if (!found) {
        check_problem_row(r, prefix, rest,
                          "the record of an alias's origin cannot be read, or the alias does not exist");
    }
    return OK;
}

static enum err alias_part_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct dir_targets targets;
    bool readable = rest.n == 10;
    SCOPED_ARENA(arena, LIST_ARENA_BYTES);
    (void)value;
    if (readable && get_be16(rest.p + 8) == 0) {
        TRY(check_found(dir_alias_part_get(&r->store, get_be64(rest.p), &arena, &targets), &readable));
    }
    if (!readable) {
        check_problem_row(r, prefix, rest, "a stored part of an unfinished update to a list's members cannot be read");
    }
    return OK;
}

enum err check_names(struct check_run *r)
{
    struct key prefix;
    key_shard(&prefix, &r->store, SHARD_REMOVED);
    TRY(check_walk(r, &prefix, r, removed_row));
    key_shard(&prefix, &r->store, SHARD_REMOVED_TIMES);
    TRY(check_walk(r, &prefix, r, removed_time_row));
    key_shard(&prefix, &r->store, SHARD_REMOVED_NAMES);
    TRY(check_walk(r, &prefix, r, removed_name_row));
    dir_key(&prefix, &r->store, DIRECTORY_ALIAS_ORIGINS);
    TRY(check_walk(r, &prefix, r, origin_row));
    dir_key(&prefix, &r->store, DIRECTORY_ALIAS_PARTS);
    TRY(check_walk(r, &prefix, r, alias_part_row));
    dir_key(&prefix, &r->store, DIRECTORY_RENAMED);
    return check_walk(r, &prefix, r, renamed_row);
}
