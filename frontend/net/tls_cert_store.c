#include "frontend/net/tls_cert_store.h"

#include <stdio.h>

#include "proto/base/hash.h"
#include "proto/base/mem.h"

#define PATTERN_BYTES 258

/* How good a certificate's claim to one of its names is, from the worst. Anybody can make a certificate that seems to
 * be from an authority. A foreign name is one outside of a customer's folder. */
enum claim {
    CLAIM_FOREIGN_SELF_SIGNED,
    CLAIM_SELF_SIGNED,
    CLAIM_FOREIGN,
    CLAIM_FOLDER_SELF_SIGNED,
    CLAIM_FOREIGN_VERIFIED,
    CLAIM_AUTHORITY
};

struct cert_store_name {
    struct hmap_node node;
    const char *text;
    enum claim claim;
    struct cert_store_item *item;
};

struct cert_store_item {
    struct hmap_node node;
    char *source;
    struct tls_identity *id;
    uint64_t order;
    size_t n_names; /* that are in by_name */
    struct cert_store_name names[];
};

static uint64_t text_hash(const char *text)
{
    return hash_table_key(text, strlen(text));
}

static struct cert_store_item *item_of(struct hmap_node *n)
{
    return HMAP_ENTRY(n, struct cert_store_item, node);
}

static void item_remove(struct tls_cert_store *s, struct cert_store_item *item)
{
    for (size_t i = 0; i < item->n_names; i++) {
        hmap_remove(&s->by_name, &item->names[i].node);
    }
    hmap_remove(&s->by_source, &item->node);
    tls_identity_unref(item->id);
    mem_free(item->source);
    mem_free(item);
}

void tls_cert_store_fini(struct tls_cert_store *s)
{
    struct hmap_iter it = hmap_iter_make(&s->by_source);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        item_remove(s, item_of(n));
    }
    hmap_fini(&s->by_name);
    hmap_fini(&s->by_source);
}

bool tls_folder_has(const char *folder, const char *name)
{
    struct slice domain = slice_str(folder);
    struct slice whole = slice_str(name);
    const char *dash = strrchr(folder, '-');
    uint64_t number;
    if (dash != NULL && slice_u64(slice_str(dash + 1), &number) == OK) {
        domain.n = (size_t)(dash - folder);
    }
    if (whole.n < domain.n || (whole.n > domain.n && name[whole.n - domain.n - 1] != '.')) {
        return false;
    }
    return slice_ieq(slice_sub(whole, whole.n - domain.n, whole.n), domain);
}

static enum claim claim_of(const struct tls_origin *origin, const struct tls_facts *facts, const char *name)
{
    if (origin->folder == NULL) {
        return facts->self_signed ? CLAIM_SELF_SIGNED : CLAIM_AUTHORITY;
    }
    if (tls_folder_has(origin->folder, name)) {
        return facts->self_signed ? CLAIM_FOLDER_SELF_SIGNED : CLAIM_AUTHORITY;
    }
    if (origin->verified) {
        return CLAIM_FOREIGN_VERIFIED;
    }
    return facts->self_signed ? CLAIM_FOREIGN_SELF_SIGNED : CLAIM_FOREIGN;
}

static enum err item_index(struct tls_cert_store *s, struct cert_store_item *item, const struct tls_origin *origin)
{
    const struct tls_facts *facts = tls_identity_facts(item->id);
    item->source = mem_strdup(origin->source);
    TRY_ALLOC(item->source);
    for (; item->n_names < facts->n_names; item->n_names++) {
        struct cert_store_name *name = &item->names[item->n_names];
        *name = (struct cert_store_name){.text = facts->names[item->n_names], .item = item};
        name->claim = claim_of(origin, facts, name->text);
        TRY(hmap_insert(&s->by_name, &name->node, text_hash(name->text)));
    }
    return OK;
}

enum err tls_cert_store_add(struct tls_cert_store *s, const struct tls_origin *origin, struct tls_identity *id)
{
    struct cert_store_item *item = mem_zalloc(sizeof(*item) + tls_identity_facts(id)->n_names * sizeof(item->names[0]));
    if (item == NULL || hmap_insert(&s->by_source, &item->node, text_hash(origin->source)) != OK) {
        mem_free(item);
        return ERR_NOMEM;
    }
    item->id = tls_identity_ref(id);
    item->order = s->n_added++;
    enum err e = item_index(s, item, origin);
    if (e != OK) {
        item_remove(s, item);
    }
    return e;
}

static struct cert_store_item *item_from(const struct tls_cert_store *s, const char *source)
{
    for (struct hmap_node *n = hmap_first(&s->by_source, text_hash(source)); n != NULL; n = hmap_next(n)) {
        if (strcmp(item_of(n)->source, source) == 0) {
            return item_of(n);
        }
    }
    return NULL;
}

void tls_cert_store_remove(struct tls_cert_store *s, const char *source)
{
    for (struct cert_store_item *item = item_from(s, source); item != NULL; item = item_from(s, source)) {
        item_remove(s, item);
    }
}

static struct tls_identity *identity_of(const struct cert_store_item *item)
{
    return item == NULL ? NULL : item->id;
}

struct tls_identity *tls_cert_store_from(const struct tls_cert_store *s, const char *source)
{
    return identity_of(item_from(s, source));
}

struct tls_identity *tls_cert_store_any(const struct tls_cert_store *s)
{
    struct hmap_iter it = hmap_iter_make(&s->by_source);
    struct hmap_node *n = hmap_iter_next(&it);
    return n == NULL ? NULL : item_of(n)->id;
}

void tls_cert_store_each(const struct tls_cert_store *s, void (*visit)(void *user, const struct tls_identity *id),
                         void *user)
{
    struct hmap_iter it = hmap_iter_make(&s->by_source);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        visit(user, item_of(n)->id);
    }
}

/* --- by name --- */

bool tls_identity_valid(const struct tls_identity *id, int64_t now_s)
{
    return id != NULL && tls_identity_facts(id)->not_before_s <= now_s && now_s <= tls_identity_facts(id)->not_after_s;
}

bool tls_identity_trusted(const struct tls_identity *id, int64_t now_s)
{
    return tls_identity_valid(id, now_s) && !tls_identity_facts(id)->self_signed;
}

static bool is_valid(const struct cert_store_name *name, int64_t now_s)
{
    return name != NULL && tls_identity_valid(name->item->id, now_s);
}

static bool is_unproven(const struct cert_store_name *name)
{
    return name->claim == CLAIM_FOREIGN || name->claim == CLAIM_FOREIGN_SELF_SIGNED;
}

static bool comes_before(const struct tls_cert_store *s, const struct cert_store_name *a,
                         const struct cert_store_name *b, int64_t now_s)
{
    if (is_valid(a, now_s) != is_valid(b, now_s)) {
        return is_valid(a, now_s);
    }
    if (is_valid(a, now_s) && a->claim != b->claim) {
        return a->claim > b->claim;
    }
    if (s->by_expiry) {
        return tls_identity_facts(a->item->id)->not_after_s > tls_identity_facts(b->item->id)->not_after_s;
    }
    return a->item->order < b->item->order;
}

static const struct cert_store_name *find_exactly(const struct tls_cert_store *s, const char *text, int64_t now_s)
{
    const struct cert_store_name *best = NULL;
    for (struct hmap_node *n = hmap_first(&s->by_name, text_hash(text)); n != NULL; n = hmap_next(n)) {
        const struct cert_store_name *name = HMAP_ENTRY(n, struct cert_store_name, node);
        if (strcmp(name->text, text) == 0 && (best == NULL || comes_before(s, name, best, now_s))) {
            best = name;
        }
    }
    return best;
}

/* RFC 6125, 6.4.3: a wildcard stands for the whole leftmost label. */
static const struct cert_store_name *find_best(const struct tls_cert_store *s, const char *name, int64_t now_s)
{
    char pattern[PATTERN_BYTES];
    const struct cert_store_name *exact = find_exactly(s, name, now_s);
    const char *dot = strchr(name, '.');
    if ((is_valid(exact, now_s) && !is_unproven(exact)) || dot == NULL || dot == name) {
        return exact;
    }
    (void)snprintf(pattern, sizeof(pattern), "*%s", dot);
    const struct cert_store_name *wildcard = find_exactly(s, pattern, now_s);
    if (exact == NULL || (is_valid(wildcard, now_s) && (!is_valid(exact, now_s) || wildcard->claim > exact->claim))) {
        return wildcard;
    }
    return exact;
}

struct tls_match tls_cert_store_find(const struct tls_cert_store *s, const char *name, int64_t now_s)
{
    const struct cert_store_name *best = find_best(s, name, now_s);
    if (best == NULL) {
        return (struct tls_match){.id = NULL};
    }
    return (struct tls_match){.id = best->item->id, .unproven = is_unproven(best)};
}

static bool is_foreign(const struct cert_store_name *name)
{
    return is_unproven(name) || name->claim == CLAIM_FOREIGN_VERIFIED;
}

void tls_cert_store_each_shared(const struct tls_cert_store *s, int64_t now_s,
                                void (*visit)(const char *name, const char *served, const char *other))
{
    struct hmap_iter it = hmap_iter_make(&s->by_name);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        const struct cert_store_name *name = HMAP_ENTRY(n, struct cert_store_name, node);
        const struct cert_store_name *best = find_best(s, name->text, now_s);
        if (strcmp(best->item->source, name->item->source) != 0 && (is_foreign(name) || is_foreign(best))) {
            visit(name->text, best->item->source, name->item->source);
        }
    }
}
