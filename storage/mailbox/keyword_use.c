#include "proto/base/scope.h"
#include "storage/mailbox/message.h"

static void use_key(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox, uint16_t keyword)
{
    key_mailbox(k, s, a, ACCOUNT_KEYWORD_USES, mailbox);
    key_u16(k, keyword);
}

/* Adds to a keyword's count (sign 1), or takes from it (-1). The row exists as long as some message has the keyword. */
static enum err keyword_uses_add(const struct store *s, struct account_id a, uint32_t mailbox, uint16_t keyword,
                                 int sign)
{
    struct key k;
    uint8_t count[4] = {0};
    use_key(&k, s, a, mailbox, keyword);
    enum err e = store_get_row(s, &k, count, sizeof(count));
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    uint32_t had = get_le32(count);
    if (sign < 0 && had == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (sign < 0 && had == 1) {
        return store_del_must(s, &k);
    }
    put_le32(count, sign < 0 ? had - 1 : had + 1);
    return store_put_row(s, &k, count, sizeof(count));
}

static uint8_t over_at(const struct flagset *f, size_t i)
{
    return (f->bits & FLAG_OVERFLOW) != 0 ? f->over[i] : 0;
}

enum err keyword_uses_change(const struct store *s, struct account_id a, uint32_t mailbox, const struct flagset *from,
                             const struct flagset *to)
{
    uint64_t bits = ((from->bits ^ to->bits) & ~FLAG_OVERFLOW) >> FLAG_KEYWORD_SHIFT;
    for (; bits != 0; bits &= bits - 1) {
        uint16_t k = (uint16_t)__builtin_ctzll(bits);
        TRY(keyword_uses_add(s, a, mailbox, k, flagset_has_keyword(to, k) ? 1 : -1));
    }
    if (((from->bits | to->bits) & FLAG_OVERFLOW) == 0) {
        return OK;
    }
    for (size_t i = 0; i < sizeof(to->over); i++) {
        for (unsigned b = over_at(from, i) ^ over_at(to, i); b != 0; b &= b - 1) {
            uint16_t k = (uint16_t)(FLAG_KEYWORDS_MAX + 8 * i + (unsigned)__builtin_ctz(b));
            TRY(keyword_uses_add(s, a, mailbox, k, flagset_has_keyword(to, k) ? 1 : -1));
        }
    }
    return OK;
}

enum err keyword_uses_get(const struct store *s, struct account_id a, uint32_t mailbox, struct flagset *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    flagset_init(out, 0);
    key_mailbox(&prefix, s, a, ACCOUNT_KEYWORD_USES, mailbox);
    TRY(scan_open(&sc, s, &prefix));
    enum err e;
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        if (rest.n != 2 || get_be16(rest.p) >= KEYWORDS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        flagset_add_keyword(out, get_be16(rest.p));
    }
    return store_optional(e);
}

/* --- the first count --- */

static enum err count_all(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t *counts)
{
    struct message_row row;
    struct flagset flags;
    uint32_t uid;
    SCOPED(message_walk_close) struct message_walk w = {.next = 0};
    TRY(message_walk_open(&w, s, a, mailbox, NULL, 1));
    enum err e;
    while ((e = message_walk_next(&w, &uid, &row)) == OK) {
        if (row.flags >> FLAG_KEYWORD_SHIFT == 0) {
            continue;
        }
        TRY(flagset_get(s, a, mailbox, uid, row.flags, &flags));
        for (uint16_t k = 0; k < KEYWORDS_MAX; k++) {
            counts[k] += flagset_has_keyword(&flags, k);
        }
    }
    return store_optional(e);
}

enum err keyword_uses_make(const struct store *s, struct account_id a, uint32_t mailbox)
{
    uint32_t counts[KEYWORDS_MAX] = {0};
    TRY(count_all(s, a, mailbox, counts));
    for (uint16_t k = 0; k < KEYWORDS_MAX; k++) {
        struct key key;
        uint8_t count[4];
        if (counts[k] == 0) {
            continue;
        }
        use_key(&key, s, a, mailbox, k);
        put_le32(count, counts[k]);
        TRY(store_put_row(s, &key, count, sizeof(count)));
    }
    return OK;
}
