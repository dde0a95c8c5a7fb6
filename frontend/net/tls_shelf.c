#include "frontend/net/tls_shelf.h"

#include <stdio.h>

#include "proto/base/hash.h"
#include "proto/base/mem.h"

#define PATTERN_BYTES 258

struct shelf_name {
    struct hmap_node node;
    const char *text;
    struct shelf_item *item;
};

struct shelf_item {
    struct hmap_node node;
    char *source;
    struct tls_identity *id;
    uint64_t order;
    size_t n_names; /* that are in by_name */
    struct shelf_name names[];
};

static uint64_t text_hash(const char *text)
{
    return hash_table_key(text, strlen(text));
}

static struct shelf_item *item_of(struct hmap_node *n)
{
    return HMAP_ENTRY(n, struct shelf_item, node);
}

static void item_remove(struct tls_shelf *s, struct shelf_item *item)
{
    for (size_t i = 0; i < item->n_names; i++) {
        hmap_remove(&s->by_name, &item->names[i].node);
    }
    hmap_remove(&s->by_source, &item->node);
    tls_identity_unref(item->id);
    mem_free(item->source);
    mem_free(item);
}

void tls_shelf_fini(struct tls_shelf *s)
{
    struct hmap_iter it = hmap_iter_make(&s->by_source);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        item_remove(s, item_of(n));
    }
    hmap_fini(&s->by_name);
    hmap_fini(&s->by_source);
}

static enum err item_index(struct tls_shelf *s, struct shelf_item *item, const char *source)
{
    const struct tls_facts *facts = tls_identity_facts(item->id);
    item->source = mem_strdup(source);
    if (item->source == NULL) {
        return ERR_NOMEM;
    }
    for (; item->n_names < facts->n_names; item->n_names++) {
        struct shelf_name *name = &item->names[item->n_names];
        *name = (struct shelf_name){.text = facts->names[item->n_names], .item = item};
        TRY(hmap_insert(&s->by_name, &name->node, text_hash(name->text)));
    }
    return OK;
}

enum err tls_shelf_add(struct tls_shelf *s, const char *source, struct tls_identity *id)
{
    struct shelf_item *item = mem_zalloc(sizeof(*item) + tls_identity_facts(id)->n_names * sizeof(item->names[0]));
    if (item == NULL || hmap_insert(&s->by_source, &item->node, text_hash(source)) != OK) {
        mem_free(item);
        return ERR_NOMEM;
    }
    item->id = tls_identity_ref(id);
    item->order = s->n_added++;
    enum err e = item_index(s, item, source);
    if (e != OK) {
        item_remove(s, item);
    }
    return e;
}

static struct shelf_item *item_from(const struct tls_shelf *s, const char *source)
{
    for (struct hmap_node *n = hmap_first(&s->by_source, text_hash(source)); n != NULL; n = hmap_next(n)) {
        if (strcmp(item_of(n)->source, source) == 0) {
            return item_of(n);
        }
    }
    return NULL;
}

void tls_shelf_remove(struct tls_shelf *s, const char *source)
{
    for (struct shelf_item *item = item_from(s, source); item != NULL; item = item_from(s, source)) {
        item_remove(s, item);
    }
}

static struct tls_identity *identity_of(const struct shelf_item *item)
{
    return item == NULL ? NULL : item->id;
}

struct tls_identity *tls_shelf_from(const struct tls_shelf *s, const char *source)
{
    return identity_of(item_from(s, source));
}

struct tls_identity *tls_shelf_any(const struct tls_shelf *s)
{
    struct hmap_iter it = hmap_iter_make(&s->by_source);
    struct hmap_node *n = hmap_iter_next(&it);
    return n == NULL ? NULL : item_of(n)->id;
}

void tls_shelf_each(const struct tls_shelf *s, void (*visit)(void *user, const struct tls_identity *id), void *user)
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

static bool comes_before(const struct tls_shelf *s, const struct shelf_item *a, const struct shelf_item *b,
                         int64_t now_s)
{
    if (tls_identity_valid(a->id, now_s) != tls_identity_valid(b->id, now_s)) {
        return tls_identity_valid(a->id, now_s);
    }
    if (tls_identity_trusted(a->id, now_s) != tls_identity_trusted(b->id, now_s)) {
        return tls_identity_trusted(a->id, now_s);
    }
    if (s->by_expiry) {
        return tls_identity_facts(a->id)->not_after_s > tls_identity_facts(b->id)->not_after_s;
    }
    return a->order < b->order;
}

static struct tls_identity *find_exactly(const struct tls_shelf *s, const char *text, int64_t now_s)
{
    const struct shelf_item *best = NULL;
    for (struct hmap_node *n = hmap_first(&s->by_name, text_hash(text)); n != NULL; n = hmap_next(n)) {
        const struct shelf_name *name = HMAP_ENTRY(n, struct shelf_name, node);
        if (strcmp(name->text, text) == 0 && (best == NULL || comes_before(s, name->item, best, now_s))) {
            best = name->item;
        }
    }
    return identity_of(best);
}

/* RFC 6125, 6.4.3: a wildcard stands for the whole leftmost label. */
struct tls_identity *tls_shelf_find(const struct tls_shelf *s, const char *name, int64_t now_s)
{
    char pattern[PATTERN_BYTES];
    struct tls_identity *exact = find_exactly(s, name, now_s);
    const char *dot = strchr(name, '.');
    if (tls_identity_valid(exact, now_s) || dot == NULL || dot == name) {
        return exact;
    }
    (void)snprintf(pattern, sizeof(pattern), "*%s", dot);
    struct tls_identity *wildcard = find_exactly(s, pattern, now_s);
    if (exact == NULL || tls_identity_valid(wildcard, now_s)) {
        return wildcard;
    }
    return exact;
}
