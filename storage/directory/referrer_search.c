#include "storage/directory/referrer_search.h"

#include <stdlib.h>

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"
#include "storage/mailbox/name.h"

/* The index is in the order of the addresses. So each pass reads all its rows for them, and keeps the least referrers.
 */
#define PASS_REFERRERS 1024

struct referrer {
    uint16_t n;
    uint8_t b[DIR_REFERRER_BYTES_MAX];
};

struct pass {
    const struct dir_referrer_search *q;
    struct referrer passed; /* the last one of the pass before */
    struct buf found;       /* an array of struct referrer */
    bool cut;               /* greater ones than the first PASS_REFERRERS were dropped */
};

static void pass_fini(struct pass *p)
{
    buf_fini(&p->found);
}

/* --- the least referrers --- */

static struct slice referrer_slice(const struct referrer *r)
{
    return slice_make(r->b, r->n);
}

static int referrer_compare(const void *a, const void *b)
{
    return slice_cmp(referrer_slice(a), referrer_slice(b));
}

static struct referrer *found_array(const struct pass *p)
{
    return (struct referrer *)(uintptr_t)buf_slice(&p->found).p;
}

static size_t found_count(const struct pass *p)
{
    return p->found.len / sizeof(struct referrer);
}

static void found_sort(struct pass *p)
{
    struct referrer *all = found_array(p);
    size_t n = 0;
    if (all == NULL) {
        return;
    }
    qsort(all, found_count(p), sizeof(*all), referrer_compare);
    for (size_t i = 0; i < found_count(p); i++) {
        if (n > 0 && referrer_compare(&all[n - 1], &all[i]) == 0) {
            continue;
        }
        if (n == PASS_REFERRERS) {
            p->cut = true;
            break;
        }
        all[n++] = all[i];
    }
    buf_truncate(&p->found, n * sizeof(*all));
}

static enum err found_add(struct pass *p, struct slice referrer)
{
    if (slice_cmp(referrer, p->q->from) < 0 || slice_cmp(referrer, referrer_slice(&p->passed)) <= 0 ||
        (p->cut && slice_cmp(referrer, referrer_slice(&found_array(p)[PASS_REFERRERS - 1])) > 0)) {
        return OK;
    }
    struct referrer r = {.n = (uint16_t)referrer.n};
    memcpy(r.b, referrer.p, referrer.n);
    TRY(buf_append(&p->found, &r, sizeof(r)));
    if (found_count(p) == (size_t)2 * PASS_REFERRERS) {
        found_sort(p);
    }
    return OK;
}

/* --- the rows for an address --- */

struct wanted {
    uint64_t domain_hash;
    struct slice local; /* folded. Empty: "@domain" */
    bool whole_domain;
};

typedef enum err (*row_take)(struct pass *p, const struct wanted *w, struct slice referrer);

static enum err domain_hash_of(struct slice domain, uint64_t *out)
{
    struct slice ascii;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    enum err e = idn_to_ascii(&arena, domain, &ascii);
    if (e == ERR_INVAL) {
        e = name_casefold(&arena, domain, &ascii);
    }
    TRY(e);
    *out = hash_stable(ascii.p, ascii.n);
    return OK;
}

/* Gives the referrers in the rows for `rows` to `take`, together with `w`. */
static enum err rows_scan(struct pass *p, struct wanted rows, row_take take, const struct wanted *w)
{
    struct key k;
    struct slice rest;
    struct slice value;
    enum err e;
    const bool exact = rows.local.n == 0 && !rows.whole_domain;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_referrers_key(&k, p->q->store, p->q->kind, rows.domain_hash, rows.local);
    if (exact) {
        key_u8(&k, 0);
    }
    TRY(scan_open(&sc, p->q->store, &k));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        const struct slice referrer = slice_sub(rest, exact ? 0 : slice_find(rest, 0) + 1, rest.n);
        if (referrer.n == 0 || referrer.n > DIR_REFERRER_BYTES_MAX || referrer.p[referrer.n - 1] != 0) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(take(p, w, referrer));
    }
    return store_optional(e);
}

static enum err spellings_scan(struct pass *p, struct wanted rows, row_take take, const struct wanted *w)
{
    TRY(rows_scan(p, rows, take, w));
    rows.domain_hash = DIR_REFERRERS_OTHER_DOMAINS;
    return rows_scan(p, rows, take, w);
}

static enum err referrer_take(struct pass *p, const struct wanted *w, struct slice referrer)
{
    (void)w;
    return found_add(p, referrer);
}

static enum err alias_domain_take(struct pass *p, const struct wanted *w, struct slice alias)
{
    struct wanted there = *w;
    TRY(domain_hash_of(slice_sub(alias, 0, slice_find(alias, 0)), &there.domain_hash));
    return rows_scan(p, there, referrer_take, &there);
}

/* ERR_INVAL. */
static enum err address_scan(struct pass *p, struct slice address)
{
    struct wanted w = {.whole_domain = !mail_address_has_at(address)};
    struct dir_name name;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (w.whole_domain) {
        TRY(dir_domain_parse(&arena, address, &name.domain));
        TRY(domain_hash_of(address, &w.domain_hash));
    } else {
        TRY(dir_name_parse_alias(&arena, address, &name));
        TRY(domain_hash_of(mail_address_split(address).domain, &w.domain_hash));
        w.local = name.local;
    }
    TRY(spellings_scan(p, w, referrer_take, &w));
    if (w.local.n == 0 || p->q->kind != DIR_REFERRER_ALIAS) {
        return OK;
    }
    return spellings_scan(p, (struct wanted){.domain_hash = w.domain_hash}, alias_domain_take, &w);
}

/* --- the search --- */

static enum err pass_run(struct pass *p)
{
    const struct dir_referrer_search *q = p->q;
    buf_reset(&p->found);
    p->cut = false;
    for (size_t i = 0; i < q->n_addresses; i++) {
        enum err e = address_scan(p, slice_str(q->addresses[i]));
        TRY(e == ERR_INVAL ? ERR_UNSUPPORTED : e);
    }
    found_sort(p);
    for (size_t i = 0; i < found_count(p); i++) {
        p->passed = found_array(p)[i];
        TRY(q->visit(q->ctx, referrer_slice(&p->passed)));
    }
    return OK;
}

enum err dir_referrer_search_run(const struct dir_referrer_search *q)
{
    enum dir_referrers_state state = DIR_REFERRERS_NONE;
    SCOPED(pass_fini) struct pass p = {.q = q};
    buf_init(&p.found, SIZE_MAX / 2);
    if (q->n_addresses > 0 && q->n_addresses <= DIR_REFERRER_SEARCH_MAX) {
        TRY(dir_referrers_state_get(q->store, &state));
    }
    if (state != DIR_REFERRERS_WHOLE) {
        return ERR_UNSUPPORTED;
    }
    do {
        TRY(pass_run(&p));
    } while (p.cut);
    return OK;
}

/* --- one user --- */

/* Grants have their domain in ASCII. */
enum err dir_referrer_may_be_granted(const struct store *s, const struct dir_name *user, const char *text, bool *out)
{
    enum dir_referrers_state state;
    uint64_t domain_hash = hash_stable(user->domain.p, user->domain.n);
    struct key k;
    struct slice referrer;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(dir_referrers_state_get(s, &state));
    if (!utf8_is_ascii(user->domain)) {
        TRY(domain_hash_of(user->domain, &domain_hash));
    }
    dir_referrers_key(&k, s, DIR_REFERRER_GRANTS, domain_hash, user->local);
    key_u8(&k, 0);
    TRY(scan_open(&sc, s, &k));
    enum err e = scan_next(&sc, &referrer, &value);
    if (e == OK && slice_eq(referrer, slice_make(text, strlen(text) + 1))) {
        e = scan_next(&sc, &referrer, &value);
    }
    TRY(store_optional(e));
    *out = e == OK || state != DIR_REFERRERS_WHOLE;
    return OK;
}
