#include "storage/mailbox/keyword.h"

#include "proto/base/scope.h"

void flagset_init(struct flagset *f, uint64_t system_flags)
{
    f->bits = system_flags & FLAG_SYSTEM_MASK;
}

static bool has_over(const struct flagset *f)
{
    return (f->bits & FLAG_OVERFLOW) != 0;
}

static bool any_bit(const uint8_t *p, size_t n)
{
    static const uint8_t none[sizeof(((struct flagset *)NULL)->over)];
    return memcmp(p, none, n) != 0;
}

bool flagset_has_more(const struct flagset *f)
{
    return has_over(f) && any_bit(f->over + FLAG_OVERFLOW_BYTES, FLAG_OVERFLOW_MORE_BYTES);
}

void flagset_add_keyword(struct flagset *f, uint16_t keyword)
{
    ASSERT(keyword < KEYWORDS_MAX);
    if (keyword < FLAG_KEYWORDS_MAX) {
        f->bits |= UINT64_C(1) << (FLAG_KEYWORD_SHIFT + keyword);
        return;
    }
    if (!has_over(f)) {
        memset(f->over, 0, sizeof(f->over));
        f->bits |= FLAG_OVERFLOW;
    }
    unsigned bit = (unsigned)keyword - FLAG_KEYWORDS_MAX;
    f->over[bit / 8] = (uint8_t)(f->over[bit / 8] | 1u << bit % 8);
}

bool flagset_has_keyword(const struct flagset *f, uint16_t keyword)
{
    if (keyword < FLAG_KEYWORDS_MAX) {
        return (f->bits >> (FLAG_KEYWORD_SHIFT + keyword) & 1) != 0;
    }
    unsigned bit = (unsigned)keyword - FLAG_KEYWORDS_MAX;
    return has_over(f) && bit / 8 < sizeof(f->over) && (f->over[bit / 8] >> bit % 8 & 1) != 0;
}

bool flagset_eq(const struct flagset *a, const struct flagset *b)
{
    return a->bits == b->bits && (!has_over(a) || memcmp(a->over, b->over, sizeof(a->over)) == 0);
}

void flagset_union(struct flagset *a, const struct flagset *b)
{
    if (has_over(b) && !has_over(a)) {
        memcpy(a->over, b->over, sizeof(a->over));
    } else if (has_over(b)) {
        for (size_t i = 0; i < sizeof(a->over); i++) {
            a->over[i] |= b->over[i];
        }
    }
    a->bits |= b->bits;
}

void flagset_subtract(struct flagset *a, const struct flagset *b)
{
    a->bits &= ~b->bits | FLAG_OVERFLOW;
    if (!has_over(a) || !has_over(b)) {
        return;
    }
    for (size_t i = 0; i < sizeof(a->over); i++) {
        a->over[i] = (uint8_t)(a->over[i] & ~b->over[i]);
    }
    if (!any_bit(a->over, sizeof(a->over))) {
        a->bits &= ~FLAG_OVERFLOW;
    }
}

static void overflow_key(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid)
{
    key_mailbox(k, s, a, ACCOUNT_OVERFLOW, mailbox);
    key_u32(k, uid);
}

enum err flagset_get(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid, uint64_t bits,
                     struct flagset *out)
{
    struct key k;
    struct slice v;
    out->bits = bits;
    if ((bits & FLAG_OVERFLOW) == 0) {
        return OK;
    }
    overflow_key(&k, s, a, mailbox, uid);
    TRY(store_required(store_get(s, &k, &v)));
    if (v.n != FLAG_OVERFLOW_BYTES && v.n != sizeof(out->over)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out->over, v.p, v.n);
    memset(out->over + v.n, 0, sizeof(out->over) - v.n);
    return OK;
}

enum err flagset_put(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid, uint64_t had,
                     const struct flagset *f)
{
    struct key k;
    if (((had | f->bits) & FLAG_OVERFLOW) == 0) {
        return OK;
    }
    overflow_key(&k, s, a, mailbox, uid);
    if (!has_over(f)) {
        return store_del_must(s, &k);
    }
    return store_put_row(s, &k, f->over, flagset_has_more(f) ? sizeof(f->over) : FLAG_OVERFLOW_BYTES);
}

static enum err keyword_load(struct scan *sc, uint32_t n, struct arena *arena, struct keyword_table *out)
{
    for (uint32_t i = 0; i < n; i++) {
        struct slice rest;
        struct slice value;
        TRY(store_required(scan_next(sc, &rest, &value)));
        if (rest.n != 2 || get_be16(rest.p) != i) {
            return ERR_HERE(ERR_CORRUPT);
        }
        out->names[i] = arena_slice_str(arena, value);
        TRY_ALLOC(out->names[i]);
    }
    return OK;
}

enum err keyword_table_get(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t n,
                           struct arena *arena, struct keyword_table *out)
{
    struct key prefix;
    out->n = 0;
    out->names = NULL;
    if (n == 0) {
        return OK;
    }
    if (n > KEYWORDS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->names = arena_calloc(arena, n, sizeof(*out->names));
    TRY_ALLOC(out->names);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_mailbox(&prefix, s, a, ACCOUNT_KEYWORDS, mailbox);
    TRY(scan_open(&sc, s, &prefix));
    TRY(keyword_load(&sc, n, arena, out));
    out->n = n;
    return OK;
}

int keyword_find(const struct keyword_table *t, struct slice name)
{
    for (size_t i = 0; i < t->n; i++) {
        if (slice_ieq_str(name, t->names[i])) {
            return (int)i;
        }
    }
    return -1;
}

enum err keyword_check(struct slice name)
{
    if (name.n == 0) {
        return ERR_INVAL;
    }
    if (name.n > KEYWORD_BYTES_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        if (c <= ' ' || c == 0x7f || memchr("(){%*\"\\]", c, 8) != NULL) {
            return ERR_INVAL;
        }
    }
    return OK;
}

enum err keyword_put(const struct store *s, struct account_id a, uint32_t mailbox, uint16_t keyword, struct slice name)
{
    struct key k;
    key_mailbox(&k, s, a, ACCOUNT_KEYWORDS, mailbox);
    key_u16(&k, keyword);
    return store_put(s, &k, name);
}
