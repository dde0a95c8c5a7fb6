#include "deploy/admin/verbs/aliases/list_graph.h"

#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/aliases/members.h"
#include "deploy/admin/verbs/directory/list.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "storage/directory/referrer_search.h"

#define SCRATCH_BYTES (64 * 1024)
#define LOOKUP_BATCH 1000
/* Bounds the memory. After so many stored targets, each further alias counts as one member. */
#define STORED_TARGETS_MAX 500000

void list_graph_fini(struct list_graph *g)
{
    buf_fini(&g->affected);
    buf_fini(&g->queue);
    hmap_fini(&g->nodes);
    arena_fini(&g->arena);
}

struct list_node *list_node_at(const struct buf *nodes, size_t i)
{
    void *node = NULL;
    if (i < nodes->len / sizeof(node)) {
        memcpy(&node, buf_slice(nodes).p + i * sizeof(node), sizeof(node));
    }
    return node;
}

bool list_nodes_share_customer(const struct list_node *a, const struct list_node *b)
{
    if (a->stored->tenant != 0) {
        return a->stored->tenant == b->stored->tenant;
    }
    return strcmp(mail_address_domain(a->key), mail_address_domain(b->key)) == 0;
}

static enum err node_append(struct buf *nodes, const void *node)
{
    return buf_append(nodes, &node, sizeof(node));
}

/* NULL without memory. */
static const char *node_key(struct arena *a, const char *address)
{
    struct dir_name name;
    if (dir_name_parse_alias(a, slice_str(address), &name) != OK ||
        idn_to_ascii(a, mail_address_split_str(address).domain, &name.domain) != OK) {
        return address;
    }
    return dir_name_text(a, &name);
}

static enum err node_get(struct list_graph *g, const char *address, struct list_node **out)
{
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    const char *key = node_key(&scratch, address);
    TRY_ALLOC(key);
    const uint64_t hash = hash_table_key(key, strlen(key));
    for (struct hmap_node *n = hmap_first(&g->nodes, hash); n != NULL; n = hmap_next(n)) {
        *out = HMAP_ENTRY(n, struct list_node, by_key);
        if (strcmp((*out)->key, key) == 0) {
            return OK;
        }
    }
    struct list_node *node = arena_zalloc(&g->arena, sizeof(*node));
    TRY_ALLOC(node);
    node->key = arena_strdup(&g->arena, key);
    node->address = strcmp(key, address) == 0 ? node->key : arena_strdup(&g->arena, address);
    TRY_ALLOC(node->key);
    TRY_ALLOC(node->address);
    *out = node;
    return hmap_insert(&g->nodes, &node->by_key, hash);
}

/* --- from lists to their members --- */

static enum err node_enqueue(struct list_graph *g, struct list_node *node)
{
    if (node->queued) {
        return OK;
    }
    node->queued = true;
    return node_append(&g->queue, node);
}

static enum err node_link(struct list_graph *g, struct list_node *node, const struct verb_targets *targets)
{
    node->targets = arena_calloc(&g->arena, targets->n, sizeof(struct list_node *));
    TRY_ALLOC(node->targets);
    for (; node->n_targets < targets->n; node->n_targets++) {
        TRY(node_get(g, targets->list[node->n_targets], &node->targets[node->n_targets]));
        TRY(node_enqueue(g, node->targets[node->n_targets]));
    }
    return OK;
}

static enum err node_expand(struct verb *v, struct list_graph *g, struct list_node *node)
{
    struct verb_targets targets = {node->stored->targets, node->stored->n_targets};
    SCOPED_ARENA(scratch, v->arena.limit_bytes);
    if (node->change != NULL) {
        return node_link(g, node, &node->change->targets);
    }
    if (node->stored->kind != PB__MEMBER__KIND__ALIAS || g->stored_targets > STORED_TARGETS_MAX) {
        return OK;
    }
    if (targets.n == 0) {
        TRY(verb_alias_read(v, node->stored->name, &scratch, &targets));
    }
    g->stored_targets += targets.n;
    return node_link(g, node, &targets);
}

static enum err queue_drain(struct verb *v, struct list_graph *g)
{
    char *addresses[LOOKUP_BATCH];
    for (size_t done = 0; list_node_at(&g->queue, done) != NULL;) {
        struct verb_targets batch = {addresses, 0};
        const Pb__Member **members;
        for (; batch.n < LOOKUP_BATCH && list_node_at(&g->queue, done + batch.n) != NULL; batch.n++) {
            addresses[batch.n] = (char *)(uintptr_t)list_node_at(&g->queue, done + batch.n)->address;
        }
        TRY(verb_members_read(v, &batch, &g->arena, &members));
        for (size_t i = 0; i < batch.n; i++) {
            struct list_node *node = list_node_at(&g->queue, done++);
            node->stored = members[i];
            TRY(node_expand(v, g, node));
        }
    }
    buf_reset(&g->queue);
    return OK;
}

/* --- from lists to those that contain them --- */

static enum err node_affect(struct list_graph *g, struct list_node *node)
{
    node->affected = true;
    return node_append(&g->affected, node);
}

/* The index of referrers also returns aliases whose targets only begin alike. */
static bool contains_affected(const struct list_node *outer)
{
    for (size_t i = 0; i < outer->n_targets; i++) {
        const struct list_node *inner = outer->targets[i];
        if (!inner->affected && !inner->stored->exact && inner->n_targets == 1) { /* a detail, for example */
            inner = inner->targets[0];
        }
        if (inner->affected && list_nodes_share_customer(inner, outer)) {
            return true;
        }
    }
    return false;
}

static enum err referrers_page_take(struct verb *v, struct list_graph *g, const Pb__ReadDirectoryListResult *page)
{
    struct list_node *node;
    for (size_t i = 0; i < page->n_items; i++) {
        TRY(node_get(g, page->items[i]->name, &node));
        TRY(node_enqueue(g, node));
    }
    TRY(queue_drain(v, g));
    for (size_t i = 0; i < page->n_items; i++) {
        TRY(node_get(g, page->items[i]->name, &node));
        if (!node->affected && contains_affected(node)) {
            TRY(node_affect(g, node));
        }
    }
    return OK;
}

static enum err referrers_load(struct verb *v, struct list_graph *g, char **addresses, size_t n)
{
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    req.what = PB__READ_DIRECTORY_LIST__WHAT__ALIASES;
    req.no_targets = true;
    req.targets = addresses;
    req.n_targets = n;
    for (bool more = n > 0; more;) {
        Pb__ReadDirectoryListResult *page;
        SCOPED_ARENA(scratch, v->arena.limit_bytes);
        TRY(verb_list_read(v, req, &scratch, &page));
        TRY(referrers_page_take(v, g, page));
        more = page->more;
        req.after = arena_strdup(&g->arena, page->last);
        TRY_ALLOC(req.after);
    }
    return OK;
}

/* A new alias for one member replaces one member of the lists that name it. Most imported aliases are of this kind. */
static bool may_enlarge_others(const struct list_node *node)
{
    return node->stored->kind == PB__MEMBER__KIND__ALIAS || node->n_targets != 1 || node->targets[0]->n_targets > 0;
}

static enum err outer_lists_load(struct verb *v, struct list_graph *g)
{
    char *addresses[DIR_REFERRER_SEARCH_MAX];
    for (size_t done = 0; list_node_at(&g->affected, done) != NULL;) {
        size_t n = 0;
        for (; n < DIR_REFERRER_SEARCH_MAX && list_node_at(&g->affected, done) != NULL; done++) {
            const struct list_node *node = list_node_at(&g->affected, done);
            if (may_enlarge_others(node)) { /* Any address of a domain may lead to its catch-all. */
                addresses[n++] = (char *)(uintptr_t)node->address + mail_address_is_whole_domain(node->address);
            }
        }
        TRY(referrers_load(v, g, addresses, n));
    }
    return OK;
}

static enum err change_enter(struct list_graph *g, struct verb_list_change *change)
{
    struct list_node *node;
    if (change->is_forward || change->refusal != NULL || verb_targets_domain(&change->targets) != NULL) {
        return OK;
    }
    TRY(node_get(g, change->name, &node));
    node->change = change;
    if (!change->grows) {
        return OK;
    }
    TRY(node_enqueue(g, node));
    return node_affect(g, node);
}

enum err list_graph_load(struct verb *v, struct list_graph *g, struct verb_list_change *changes, size_t n)
{
    arena_init(&g->arena, SIZE_MAX / 2);
    hmap_init(&g->nodes);
    buf_init(&g->queue, SIZE_MAX / 2);
    buf_init(&g->affected, SIZE_MAX / 2);
    for (size_t i = 0; i < n; i++) {
        TRY(change_enter(g, &changes[i]));
    }
    TRY(queue_drain(v, g));
    return outer_lists_load(v, g);
}
