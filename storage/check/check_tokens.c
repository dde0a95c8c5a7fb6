/* The API's tokens: each can be read and has its names, and the rows by place and by expiry are exactly theirs. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/token_state.h"

/* ERR_CORRUPT, ERR_NOTFOUND. */
static enum err token_verify(const struct store *s, struct slice rest)
{
    struct key keys[DIR_TOKEN_KEYS_MAX];
    struct slice value;
    Pb__Token *t;
    Pb__TokenState *state;
    struct dir_token_epoch epoch;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (rest.n != sizeof(uint64_t)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(dir_token_of_key(s, rest, &arena, &t));
    for (size_t i = 0, n = dir_token_keys(s, t, keys); i < n; i++) {
        TRY(store_get(s, &keys[i], &value));
    }
    enum err e = dir_token_look_up(s, t, &arena, &state, &epoch);
    if (e == ERR_INVAL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return e;
}

static enum err token_index_verify(const struct store *s, const struct key *prefix, struct slice rest)
{
    struct key keys[DIR_TOKEN_KEYS_MAX];
    Pb__Token *t;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(dir_token_of_key(s, rest, &arena, &t));
    for (size_t i = 0, n = dir_token_keys(s, t, keys); i < n; i++) {
        if (slice_eq(slice_sub(key_slice(&keys[i]), prefix->n, keys[i].n), rest)) {
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

static enum err token_table_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    bool sound;
    (void)value;
    if (rest.n > 0 && rest.p[0] == DIR_TOKENS_BY_ID) {
        TRY(check_found(token_verify(&r->store, slice_sub(rest, 1, rest.n)), &sound));
    } else {
        TRY(check_found(token_index_verify(&r->store, prefix, rest), &sound));
    }
    if (!sound) {
        check_problem_row(r, prefix, rest, "an API token lacks some of its rows, its scope or its mailbox");
    }
    return OK;
}

enum err check_tokens(struct check_run *r)
{
    struct key prefix;
    dir_key(&prefix, &r->store, DIRECTORY_TOKENS);
    return check_walk(r, &prefix, r, token_table_row);
}
