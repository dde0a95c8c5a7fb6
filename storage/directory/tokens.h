/* The API's tokens, sign-in links, sessions and grants (proto/schema/token.proto). Each has a row by its id, one by its
 * expiry, and one at each of its places: its scope, and its mailbox. token_state.h says whether one still counts. Apply
 * refuses by these bounds, so changing one takes a new level. */
#pragma once

#include "proto/schema/token.pb-c.h"
#include "storage/directory/directory.h"

#define DIR_TOKENS_MAX 100     /* of one kind at one place */
#define DIR_USER_TOKENS_MAX 20 /* the same at a user */
#define DIR_TOKEN_BYTES_MAX 2048
#define DIR_TOKEN_DIGEST_BYTES 32
#define DIR_TOKEN_KEYS_MAX 3

enum dir_token_table {
    DIR_TOKENS_BY_EXPIRY = 'e', /* seconds(8) id(8) */
    DIR_TOKENS_BY_ID = 'i',     /* id(8) */
    /* kind(1) role(1) name 0 local 0 id(8). Users have the role of a domain here, so a domain is one range. */
    DIR_TOKENS_BY_PLACE = 'p',
};

struct dir_token_place {
    Pb__TokenRole role;
    struct slice scope; /* as the directory spells it; up to a name's length */
};

struct dir_tokens {
    Pb__Token *list[DIR_TOKENS_MAX];
    size_t n;
};

static inline struct dir_token_place dir_token_scope(const Pb__Token *t)
{
    struct dir_token_place place = {t->role, slice_str(t->scope)};
    return place;
}

static inline struct dir_token_place dir_token_mailbox(const Pb__Token *t)
{
    struct dir_token_place place = {PB__TOKEN_ROLE__TOKEN_USER, slice_str(t->mailbox)};
    return place;
}

/* Whether kind, role and sizes are ones that can be stored. */
bool dir_token_well_formed(const Pb__Token *t);

/* Results lie in the arena. ERR_NOTFOUND. */
MUST_CHECK enum err dir_token_get(const struct store *s, uint64_t id, struct arena *a, Pb__Token **out);
/* The token of a row by place or by expiry, from the end of its key. ERR_CORRUPT: there is none. */
MUST_CHECK enum err dir_token_of_key(const struct store *s, struct slice rest, struct arena *a, Pb__Token **out);
/* Those at exactly this place. */
MUST_CHECK enum err dir_tokens_at(const struct store *s, Pb__TokenKind kind, struct dir_token_place place,
                                  struct arena *a, struct dir_tokens *out);
/* Reads the first DIR_TOKENS_MAX rows by place of a kind. A token with a mailbox may appear twice. */
MUST_CHECK enum err dir_tokens_first(const struct store *s, Pb__TokenKind kind, struct arena *a,
                                     struct dir_tokens *out);
/* Up to `max` of those that have expired, the oldest first. */
MUST_CHECK enum err dir_tokens_expired(const struct store *s, int64_t now_s, size_t max, struct arena *a,
                                       struct dir_tokens *out);

MUST_CHECK enum err dir_token_put(const struct store *s, const Pb__Token *t);
/* Nothing happens when it is gone already. */
MUST_CHECK enum err dir_token_del(const struct store *s, const Pb__Token *t);
/* Deletes all at a place that is being removed. */
MUST_CHECK enum err dir_tokens_del_at(const struct store *s, struct dir_token_place place);
MUST_CHECK enum err dir_tokens_del_user(const struct store *s, struct arena *a, const struct dir_name *user);

/* Key builders for walks. */
void dir_tokens_key(struct key *k, const struct store *s, enum dir_token_table table);
/* The range of a place. That of a domain has the domain's users too. */
void dir_tokens_range(struct key *k, const struct store *s, Pb__TokenKind kind, struct dir_token_place place);
/* The keys of a token's rows by place and by expiry; that of its scope is the first. Returns their number. */
size_t dir_token_keys(const struct store *s, const Pb__Token *t, struct key out[DIR_TOKEN_KEYS_MAX]);
