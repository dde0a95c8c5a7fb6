#include "storage/directory/resolve_graph.h"

#include "proto/base/hash.h"
#include "proto/base/minmax.h"

#define HASHED_BYTES_MAX 512

enum seen_kind { SEEN_WORK, SEEN_TARGET, SEEN_FORWARDER, SEEN_DIRECT_ALIAS };

struct seen_key {
    enum seen_kind kind;
    uint64_t account;
    struct slice text; /* It is compared without regard to case. */
};

struct seen {
    struct hmap_node node;
    struct seen_key key;
    size_t index; /* The position of a target or a forwarder in its array. */
    bool reaches; /* For a forwarder: its forward leads to an account or a remote address. */
};

static uint64_t seen_hash(struct seen_key key)
{
    uint8_t folded[HASHED_BYTES_MAX] = {0};
    const size_t n = size_min(key.text.n, sizeof(folded));
    for (size_t i = 0; i < n; i++) {
        folded[i] = ascii_lower(key.text.p[i]);
    }
    return hash_table_key(folded, n) + 4 * key.account + (uint64_t)key.kind;
}

static struct seen *seen_find(const struct resolve_graph *g, struct seen_key key)
{
    for (struct hmap_node *n = hmap_first(&g->seen, seen_hash(key)); n != NULL; n = hmap_next(n)) {
        struct seen *s = HMAP_ENTRY(n, struct seen, node);
        if (s->key.kind == key.kind && s->key.account == key.account && slice_ieq(s->key.text, key.text)) {
            return s;
        }
    }
    return NULL;
}

static enum err seen_add(struct resolve_graph *g, struct seen_key key, size_t index)
{
    struct seen *s = arena_dup(g->arena, &(struct seen){.key = key, .index = index}, sizeof(*s));
    TRY_ALLOC(s);
    return hmap_insert(&g->seen, &s->node, seen_hash(key));
}

static struct seen *seen_account(const struct resolve_graph *g, enum seen_kind kind, struct dir_account a)
{
    return seen_find(g, (struct seen_key){kind, a.account.v, slice_str("")});
}

/* An array's capacity is the smallest power of two that holds its items. */
static enum err graph_append(struct resolve_graph *g, void **io_array, size_t *io_n, const void *item, size_t bytes)
{
    const size_t n = *io_n;
    if ((n & (n - 1)) == 0) {
        void *larger = arena_alloc(g->arena, size_max(1, 2 * n) * bytes);
        TRY_ALLOC(larger);
        if (n > 0) {
            memcpy(larger, *io_array, n * bytes);
        }
        *io_array = larger;
    }
    memcpy((uint8_t *)*io_array + n * bytes, item, bytes);
    *io_n = n + 1;
    return OK;
}

void resolve_graph_fini(struct resolve_graph *g)
{
    hmap_fini(&g->seen);
}

enum err resolve_graph_add_work(struct resolve_graph *g, const struct resolve_work *w)
{
    const struct seen_key key = {SEEN_WORK, w->forwarder.account.v, w->address};
    if (seen_find(g, key) != NULL) {
        return OK;
    }
    if (g->n_work == g->work_max) {
        g->out->list = true;
        return OK;
    }
    struct resolve_work *copy = arena_dup(g->arena, w, sizeof(*w));
    TRY_ALLOC(copy);
    if (g->last == NULL) {
        g->first = copy;
    } else {
        g->last->next = copy;
    }
    g->last = copy;
    return seen_add(g, key, g->n_work++);
}

/* --- targets and forwarders --- */

/* A path without forwards makes all other paths irrelevant. */
static enum err via_add(struct resolve_graph *g, struct dir_target *t, uint32_t via)
{
    if (via == 0) {
        t->via = NULL;
        return OK;
    }
    t->via = arena_dup(g->arena, &(struct dir_via){t->via, via}, sizeof(*t->via));
    TRY_ALLOC(t->via);
    return OK;
}

static enum err graph_add(struct resolve_graph *g, struct seen_key key, struct dir_target t, uint32_t via,
                          struct dir_target **io_array, size_t *io_n)
{
    const struct seen *known = seen_find(g, key);
    if (via != 0) {
        seen_account(g, SEEN_FORWARDER, g->out->forwarders[via - 1].account)->reaches = true;
    }
    if (known == NULL) {
        t.via = NULL;
        TRY(via_add(g, &t, via));
        TRY(seen_add(g, key, *io_n));
        return graph_append(g, (void **)io_array, io_n, &t, sizeof(t));
    }
    if ((*io_array)[known->index].via == NULL) {
        return OK;
    }
    return via_add(g, &(*io_array)[known->index], via);
}

enum err resolve_graph_add_target(struct resolve_graph *g, const struct dir_target *t, uint32_t via)
{
    struct seen_key key = {SEEN_TARGET, t->account.account.v, slice_str("")};
    if (key.account == 0) {
        key.text = t->name;
    }
    return graph_add(g, key, *t, via, &g->out->targets, &g->out->n);
}

enum err resolve_graph_add_forwarder(struct resolve_graph *g, const struct dir_target *t, uint32_t via,
                                     uint32_t *out_position)
{
    const struct seen_key key = {SEEN_FORWARDER, t->account.account.v, slice_str("")};
    TRY(graph_add(g, key, *t, via, &g->out->forwarders, &g->out->n_forwarders));
    *out_position = (uint32_t)seen_find(g, key)->index + 1;
    return OK;
}

/* --- names --- */

bool resolve_graph_has_direct_alias(const struct resolve_graph *g, struct slice name)
{
    return seen_find(g, (struct seen_key){SEEN_DIRECT_ALIAS, 0, name}) != NULL;
}

enum err resolve_graph_add_alias(struct resolve_graph *g, struct slice name, uint32_t via)
{
    if (via == 0 && !resolve_graph_has_direct_alias(g, name)) {
        TRY(seen_add(g, (struct seen_key){SEEN_DIRECT_ALIAS, 0, name}, 0));
    }
    return graph_append(g, (void **)&g->out->aliases, &g->out->n_aliases, &name, sizeof(name));
}

enum err resolve_graph_add_nobody(struct resolve_graph *g, struct slice address)
{
    return graph_append(g, (void **)&g->out->nobody, &g->out->n_nobody, &address, sizeof(address));
}

/* --- the end --- */

enum err resolve_graph_keep_dead_ends(struct resolve_graph *g)
{
    for (uint32_t i = 0; i < g->out->n_forwarders; i++) {
        const struct dir_target *f = &g->out->forwarders[i];
        if (!seen_account(g, SEEN_FORWARDER, f->account)->reaches) {
            TRY(resolve_graph_add_target(g, f, i + 1));
        }
    }
    return OK;
}

static Pb__ForwardPrivacy privacy_of_forwarder(const struct resolve_graph *g, const struct dir_target *f)
{
    if (seen_account(g, SEEN_TARGET, f->account) != NULL) {
        return PB__FORWARD_PRIVACY__FORWARD_KEPT;
    }
    for (const struct dir_via *v = f->via; v != NULL; v = v->next) {
        if (g->out->forwarders[v->forwarder - 1].privacy != PB__FORWARD_PRIVACY__FORWARD_OPEN) {
            return PB__FORWARD_PRIVACY__FORWARD_HIDDEN;
        }
    }
    return PB__FORWARD_PRIVACY__FORWARD_OPEN;
}

/* Forwarders are in the order of their discovery, so the one that led to a forwarder is decided before it. */
enum err resolve_graph_finish(struct resolve_graph *g)
{
    struct dir_resolved *out = g->out;
    for (size_t i = 0; i < out->n_forwarders; i++) {
        struct dir_target *f = &out->forwarders[i];
        f->privacy = privacy_of_forwarder(g, f);
        if (f->has_vacation && f->privacy != PB__FORWARD_PRIVACY__FORWARD_KEPT) {
            TRY(graph_append(g, (void **)&out->answering, &out->n_answering, f, sizeof(*f)));
        }
    }
    for (size_t i = 0; i < out->n; i++) {
        struct dir_target *t = &out->targets[i];
        if (t->via != NULL && t->forwarder.account.v != 0) {
            t->privacy = out->forwarders[seen_account(g, SEEN_FORWARDER, t->forwarder)->index].privacy;
        }
    }
    return OK;
}
