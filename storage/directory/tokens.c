#include "storage/directory/tokens.h"

#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/pb.h"

#define PLACE_BYTES_MAX (DIR_LOCAL_BYTES_MAX + 1 + DIR_DOMAIN_BYTES_MAX)

bool dir_token_well_formed(const Pb__Token *t)
{
    return t->id != 0 && t->kind >= PB__TOKEN_KIND__TOKEN_BEARER && t->kind <= PB__TOKEN_KIND__TOKEN_GRANT &&
           t->role >= PB__TOKEN_ROLE__TOKEN_OPERATOR && t->role <= PB__TOKEN_ROLE__TOKEN_USER && t->expires_s >= 0 &&
           (t->scope[0] == '\0') == (t->role <= PB__TOKEN_ROLE__TOKEN_PROVIDER) &&
           strlen(t->scope) <= PLACE_BYTES_MAX && strlen(t->mailbox) <= PLACE_BYTES_MAX;
}

/* --- keys --- */

void dir_tokens_key(struct key *k, const struct store *s, enum dir_token_table table)
{
    dir_key(k, s, DIRECTORY_TOKENS);
    key_u8(k, (uint8_t)table);
}

static void token_id_key(struct key *k, const struct store *s, uint64_t id)
{
    dir_tokens_key(k, s, DIR_TOKENS_BY_ID);
    key_u64(k, id);
}

static void key_text(struct key *k, struct slice text)
{
    key_bytes(k, text.p, text.n);
    key_u8(k, 0);
}

void dir_tokens_range(struct key *k, const struct store *s, Pb__TokenKind kind, struct dir_token_place place)
{
    dir_tokens_key(k, s, DIR_TOKENS_BY_PLACE);
    key_u8(k, (uint8_t)kind);
    if (place.role != PB__TOKEN_ROLE__TOKEN_USER) {
        key_u8(k, (uint8_t)place.role);
        key_text(k, place.scope);
        return;
    }
    const struct mail_address user = mail_address_split(place.scope);
    key_u8(k, PB__TOKEN_ROLE__TOKEN_DOMAIN);
    key_text(k, user.domain);
    key_text(k, user.local);
}

static void token_place_key(struct key *k, const struct store *s, Pb__TokenKind kind, struct dir_token_place place)
{
    dir_tokens_range(k, s, kind, place);
    if (place.role != PB__TOKEN_ROLE__TOKEN_USER) {
        key_u8(k, 0);
    }
}

size_t dir_token_keys(const struct store *s, const Pb__Token *t, struct key out[DIR_TOKEN_KEYS_MAX])
{
    size_t n = 0;
    token_place_key(&out[n++], s, t->kind, dir_token_scope(t));
    if (t->mailbox[0] != '\0' && strcmp(t->mailbox, t->scope) != 0) {
        token_place_key(&out[n++], s, t->kind, dir_token_mailbox(t));
    }
    if (t->expires_s != 0) {
        dir_tokens_key(&out[n], s, DIR_TOKENS_BY_EXPIRY);
        key_u64(&out[n++], (uint64_t)t->expires_s);
    }
    for (size_t i = 0; i < n; i++) {
        key_u64(&out[i], t->id);
    }
    return n;
}

/* --- reads --- */

enum err dir_token_get(const struct store *s, uint64_t id, struct arena *a, Pb__Token **out)
{
    struct key k;
    struct slice value;
    ProtobufCMessage *message;
    token_id_key(&k, s, id);
    TRY(store_get(s, &k, &value));
    TRY(pb_unpack_stored(&pb__token__descriptor, value, a, &message));
    Pb__Token *t = (Pb__Token *)(void *)message;
    if (t->id != id || !dir_token_well_formed(t)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = t;
    return OK;
}

enum err dir_token_of_key(const struct store *s, struct slice rest, struct arena *a, Pb__Token **out)
{
    if (rest.n < sizeof(uint64_t)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return store_required(dir_token_get(s, get_be64(rest.p + rest.n - sizeof(uint64_t)), a, out));
}

/* Reads the tokens of a range, up to `max` and as long as they have expired by `until_s`. */
static enum err tokens_scan(const struct store *s, const struct key *range, int64_t until_s, size_t max,
                            struct arena *a, struct dir_tokens *out)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, range));
    for (out->n = 0; out->n < max; out->n++) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(dir_token_of_key(s, rest, a, &out->list[out->n]));
        if (out->list[out->n]->expires_s > until_s) {
            break;
        }
    }
    return OK;
}

enum err dir_tokens_at(const struct store *s, Pb__TokenKind kind, struct dir_token_place place, struct arena *a,
                       struct dir_tokens *out)
{
    struct key k;
    token_place_key(&k, s, kind, place);
    return tokens_scan(s, &k, INT64_MAX, DIR_TOKENS_MAX, a, out);
}

enum err dir_tokens_first(const struct store *s, Pb__TokenKind kind, struct arena *a, struct dir_tokens *out)
{
    struct key k;
    dir_tokens_key(&k, s, DIR_TOKENS_BY_PLACE);
    key_u8(&k, (uint8_t)kind);
    return tokens_scan(s, &k, INT64_MAX, DIR_TOKENS_MAX, a, out);
}

enum err dir_tokens_expired(const struct store *s, int64_t now_s, size_t max, struct arena *a, struct dir_tokens *out)
{
    struct key k;
    dir_tokens_key(&k, s, DIR_TOKENS_BY_EXPIRY);
    return tokens_scan(s, &k, now_s, max, a, out);
}

/* --- writes --- */

enum err dir_token_put(const struct store *s, const Pb__Token *t)
{
    struct key k;
    struct key keys[DIR_TOKEN_KEYS_MAX];
    SCOPED_BUF(packed, SIZE_MAX / 2);
    TRY(pb_pack(&t->base, &packed));
    for (size_t i = 0, n = dir_token_keys(s, t, keys); i < n; i++) {
        TRY(store_put(s, &keys[i], slice_str("")));
    }
    token_id_key(&k, s, t->id);
    return store_put(s, &k, buf_slice(&packed));
}

enum err dir_token_del(const struct store *s, const Pb__Token *t)
{
    struct key k;
    struct key keys[DIR_TOKEN_KEYS_MAX];
    for (size_t i = 0, n = dir_token_keys(s, t, keys); i < n; i++) {
        TRY(store_del_any(s, &keys[i]));
    }
    token_id_key(&k, s, t->id);
    return store_del_any(s, &k);
}

enum err dir_tokens_del_at(const struct store *s, struct dir_token_place place)
{
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    for (Pb__TokenKind kind = PB__TOKEN_KIND__TOKEN_BEARER; kind <= PB__TOKEN_KIND__TOKEN_GRANT; kind++) {
        struct dir_tokens found;
        TRY(dir_tokens_at(s, kind, place, &arena, &found));
        for (size_t i = 0; i < found.n; i++) {
            TRY(dir_token_del(s, found.list[i]));
        }
    }
    return OK;
}

enum err dir_tokens_del_user(const struct store *s, struct arena *a, const struct dir_name *user)
{
    const char *address = dir_name_text(a, user);
    TRY_ALLOC(address);
    return dir_tokens_del_at(s, (struct dir_token_place){PB__TOKEN_ROLE__TOKEN_USER, slice_str(address)});
}
