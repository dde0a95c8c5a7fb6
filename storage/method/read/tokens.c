/* ReadTokens: one token by its id, or a page of those within a scope. Only the leader answers, so a token that was
 * removed is refused at once. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/directory/tenants.h"
#include "storage/directory/token_creator.h"
#include "storage/method/read.h"

#define PAGE_TOKENS_MAX 64
#define PAGE_LOOKS_MAX 2000 /* rows and domains */
#define SCOPE_BYTES_MAX (DIR_LOCAL_BYTES_MAX + 1 + DIR_DOMAIN_BYTES_MAX)
#define CURSOR_BYTES_MAX (SCOPE_BYTES_MAX + 16)

struct token_page {
    struct read_context *rc;
    struct store store;
    const Pb__ReadTokens *req;
    struct key kind; /* the range of all places; a cursor is what follows it in a key */
    struct key at;   /* rows up to this key have been looked at */
    size_t looks;
    size_t max;
    Pb__TokenState *list[PAGE_TOKENS_MAX];
    size_t n;
    bool more;
    bool creators_count;
};

static bool token_page_is_full(const struct token_page *p)
{
    return p->n == p->max || p->looks >= PAGE_LOOKS_MAX;
}

static bool key_lies_in(const struct key *k, const struct key *range)
{
    return k->n >= range->n && memcmp(k->b, range->b, range->n) == 0;
}

/* Adds the token to the page, unless it has ended. */
static enum err token_page_add(struct token_page *p, Pb__Token *t)
{
    const int64_t now_s = (int64_t)(p->rc->wall_ms / 1000);
    Pb__TokenState *state = NULL;
    TRY(store_optional(dir_token_state(&p->store, t, now_s, p->rc->arena, &state)));
    if (state == NULL) {
        return OK;
    }
    if (p->creators_count) {
        TRY(dir_token_creator_limit(&p->store, now_s, p->rc->arena, state));
    }
    p->list[p->n++] = state;
    return OK;
}

/* A token with a mailbox has two places. A list of more than one user has it at its scope. */
static enum err token_page_take(struct token_page *p, struct slice rest)
{
    struct key keys[DIR_TOKEN_KEYS_MAX];
    Pb__Token *t;
    TRY(dir_token_of_key(&p->store, rest, p->rc->arena, &t));
    (void)dir_token_keys(&p->store, t, keys);
    if (p->req->role != PB__TOKEN_ROLE__TOKEN_USER &&
        (t->role < p->req->role || !slice_eq(key_slice(&keys[0]), key_slice(&p->at)))) {
        return OK;
    }
    if (p->req->creator != 0 && t->maker_account != p->req->creator) {
        return OK;
    }
    t->digest.len = 0;
    return token_page_add(p, t);
}

static enum err token_range_read(struct token_page *p, const struct key *range)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    if (slice_cmp(key_slice(&p->at), key_slice(range)) < 0) {
        p->at = *range;
    }
    if (!key_lies_in(&p->at, range)) {
        return OK;
    }
    struct key behind = p->at;
    key_u8(&behind, 0);
    TRY(scan_open(&sc, &p->store, range));
    enum err e = scan_seek(&sc, &behind, &rest, &value);
    for (; e == OK && !token_page_is_full(p); p->looks++) {
        p->at = *range;
        key_bytes(&p->at, rest.p, rest.n);
        TRY(token_page_take(p, rest));
        e = scan_next(&sc, &rest, &value);
    }
    p->more = e == OK;
    return store_optional(e);
}

static enum err token_place_read(struct token_page *p, Pb__TokenRole role, struct slice scope)
{
    struct key range;
    dir_tokens_range(&range, &p->store, p->req->kind, (struct dir_token_place){role, scope});
    return token_range_read(p, &range);
}

/* The domain in which the page before has ended; empty if that was before the first. */
static struct slice cursor_domain(const struct token_page *p)
{
    const struct slice cursor = pb_slice(p->req->after);
    if (cursor.n == 0 || cursor.p[0] != PB__TOKEN_ROLE__TOKEN_DOMAIN) {
        return slice_str("");
    }
    return slice_sub(cursor, 1, slice_find(cursor, 0));
}

static enum err token_tenant_read(struct token_page *p)
{
    struct dir_tenant tenant;
    struct key k;
    struct slice domain = cursor_domain(p);
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    enum err e = dir_tenant_find(&p->store, slice_str(p->req->scope), &tenant);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(token_place_read(p, PB__TOKEN_ROLE__TOKEN_TENANT, slice_str(tenant.name)));
    dir_tenant_domains_key(&k, &p->store, tenant.id);
    TRY(scan_open(&sc, &p->store, &k));
    key_bytes(&k, domain.p, domain.n);
    for (e = scan_seek(&sc, &k, &domain, &value); e == OK && !p->more;) {
        TRY(token_place_read(p, PB__TOKEN_ROLE__TOKEN_DOMAIN, slice_sub(domain, 0, DIR_DOMAIN_BYTES_MAX)));
        e = scan_next(&sc, &domain, &value);
        p->more = p->more || (e == OK && ++p->looks >= PAGE_LOOKS_MAX);
    }
    return store_optional(e);
}

static enum err token_page_read(struct token_page *p)
{
    const Pb__ReadTokens *req = p->req;
    if (req->role < PB__TOKEN_ROLE__TOKEN_OPERATOR || req->role > PB__TOKEN_ROLE__TOKEN_USER ||
        req->after.len > CURSOR_BYTES_MAX || strlen(req->scope) > SCOPE_BYTES_MAX) {
        return ERR_INVAL;
    }
    if (req->limit != 0) {
        p->max = size_min(p->max, req->limit);
    }
    dir_tokens_key(&p->kind, &p->store, DIR_TOKENS_BY_PLACE);
    key_u8(&p->kind, (uint8_t)req->kind);
    p->at = p->kind;
    key_bytes(&p->at, req->after.data, req->after.len);
    if (req->role <= PB__TOKEN_ROLE__TOKEN_PROVIDER) {
        return token_range_read(p, &p->kind);
    }
    if (req->role == PB__TOKEN_ROLE__TOKEN_TENANT) {
        return token_tenant_read(p);
    }
    return token_place_read(p, req->role, slice_str(req->scope));
}

static enum err tokens_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                           struct buf *attach)
{
    const Pb__ReadTokens *req = (const Pb__ReadTokens *)request;
    struct token_page p = {.rc = rc, .store = method_store(rc), .req = req, .max = PAGE_TOKENS_MAX};
    Pb__ReadTokensResult answer = PB__READ_TOKENS_RESULT__INIT;
    (void)attach;
    TRY(dir_token_creators_count(&p.store, &p.creators_count));
    if (req->id != 0) {
        Pb__Token *t = NULL;
        TRY(store_optional(dir_token_get(&p.store, req->id, rc->arena, &t)));
        if (t != NULL) {
            TRY(token_page_add(&p, t));
        }
    } else {
        TRY(token_page_read(&p));
    }
    if (p.more) {
        answer.next = pb_bytes(slice_sub(key_slice(&p.at), p.kind.n, p.at.n));
    }
    answer.tokens = p.list;
    answer.n_tokens = p.n;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(tokens) = {
    .method = METHOD_TOKENS,
    .run = tokens_run,
};
