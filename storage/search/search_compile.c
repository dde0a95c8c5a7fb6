#include "storage/search/search_internal.h"

#include "storage/mailbox/pb.h"
#include "storage/mailbox/pb_check.h"
#include "storage/search/search_text.h"

#include "proto/base/mem.h"
#include "proto/base/scope.h"

/* Order among siblings that are decided at the same level. */
enum cost { COST_ROW, COST_SET, COST_ROW_MORE, COST_ID, COST_CACHED, COST_HEADER, COST_TEXT, COSTS };

/* --- nesting --- */

_Static_assert(SEARCH_DEPTH_MAX == PB_DEPTH_MAX, "a search is the deepest request");

enum err search_check_depth(struct slice packed)
{
    return pb_check(&pb__read_search__descriptor, packed);
}

/* --- keys --- */

static enum err compile_uids(struct search *s, struct search_key *k)
{
    struct uidset *grown = mem_realloc(s->sets, (s->n_sets + 1) * sizeof(*grown));
    TRY_ALLOC(grown);
    s->sets = grown;
    k->set = s->n_sets++;
    uidset_init(&s->sets[k->set]);
    enum err e = uidset_decode(&s->sets[k->set], pb_slice(k->pb->uids), SIZE_MAX);
    if (e == ERR_CORRUPT) {
        return ERR_INVAL;
    }
    return e;
}

static enum err compile_text(struct search *s, struct search_key *k)
{
    if (k->pb->text.len > SEARCH_TEXT_BYTES_MAX) {
        return ERR_LIMIT;
    }
    SCOPED_BUF(mapped, SEARCH_NEEDLE_BYTES_MAX);
    buf_reset(&s->canonical);
    TRY(msg_canon_text(pb_slice(k->pb->text), &s->canonical));
    /* Characters without width alone are found nowhere. The empty text would be found everywhere. */
    TRY(msg_casemap(s->canonical.len > 0 ? buf_slice(&s->canonical) : pb_slice(k->pb->text), &mapped));
    void *copy = arena_dup(s->arena, buf_slice(&mapped).p, mapped.len);
    TRY_ALLOC(copy);
    k->needle = slice_make(copy, mapped.len);
    return OK;
}

static void query_index(struct search *s, struct search_key *k)
{
    if (s->text != NULL && s->n_needles < TEXT_NEEDLES_MAX && text_needle_narrows(k->needle)) {
        k->indexed = true;
        k->asked = (uint8_t)s->n_needles;
        s->needles[s->n_needles++] = (struct text_needle){.text = k->needle, .zones = k->zones};
    }
}

/* Keys of one column share its cursor. */
static enum err query_cache(struct search *s, struct search_key *k, uint32_t column)
{
    if (s->cache == NULL) {
        return OK;
    }
    if (s->cursors == NULL) {
        s->cursors = arena_calloc(s->arena, SEARCH_COLUMNS, sizeof(struct search_cache_cursor *));
    }
    TRY_ALLOC(s->cursors);
    k->cursor = s->cursors[column];
    if (k->cursor != NULL) {
        return OK;
    }
    k->cursor = arena_zalloc(s->arena, sizeof(*k->cursor));
    TRY_ALLOC(k->cursor);
    k->cursor->cache = s->cache;
    k->cursor->key = s->cache_key;
    k->cursor->key.column = column;
    s->cursors[column] = k->cursor;
    return OK;
}

static enum err compile_field(struct search *s, struct search_key *k)
{
    k->name = slice_str(k->pb->name);
    k->field = msg_field_find(k->name);
    if (k->name.n == 0) {
        return ERR_INVAL;
    }
    TRY(compile_text(s, k));
    if (k->op == PB__SEARCH_KEY__OP__ADDRESS) {
        size_t n = search_drop_quotes((uint8_t *)(uintptr_t)k->needle.p, k->needle.n); /* our copy */
        if (n > 0) {
            k->needle.n = n;
        }
    }
    k->zones = TEXT_IN_HEADER;
    /* A name that begins with white space is found inside a folded field, whose text the index has as a whole only. */
    if (k->op == PB__SEARCH_KEY__OP__ADDRESS ? search_is_address(k->name) : k->name.p[0] > ' ') {
        query_index(s, k);
    }
    if (k->field == MSG_FIELD_OTHER || slice_find(k->needle, SEARCH_TEXT_END) < k->needle.n) {
        return OK;
    }
    return query_cache(s, k, (uint32_t)k->field + (k->op == PB__SEARCH_KEY__OP__ADDRESS ? SEARCH_COLUMN_ADDRESS : 0));
}

static enum err compile_body(struct search *s, struct search_key *k)
{
    TRY(compile_text(s, k));
    if (k->needle.n == 0) {
        k->op = PB__SEARCH_KEY__OP__ALL; /* everything contains the empty string */
    }
    s->n_texts++;
    k->zones = k->op == PB__SEARCH_KEY__OP__BODY ? TEXT_IN_BODY : TEXT_IN_BOTH;
    query_index(s, k);
    return OK;
}

static enum err compile_key(struct search *s, const Pb__SearchKey *pb, const struct keyword_table *keywords,
                            unsigned depth, struct search_key *k);

static enum err compile_children(struct search *s, const struct keyword_table *keywords, unsigned depth,
                                 struct search_key *k)
{
    const Pb__SearchKey *pb = k->pb;
    if (k->op == PB__SEARCH_KEY__OP__NOT && pb->n_children != 1) {
        return ERR_INVAL;
    }
    if (pb->n_children > SEARCH_KEYS_MAX - s->n_keys) {
        return ERR_LIMIT;
    }
    k->children = arena_calloc(s->arena, pb->n_children + 1, sizeof(*k->children));
    TRY_ALLOC(k->children);
    k->n_children = pb->n_children;
    for (size_t i = 0; i < pb->n_children; i++) {
        TRY(compile_key(s, pb->children[i], keywords, depth + 1, &k->children[i]));
    }
    return OK;
}

static enum err compile_op(struct search *s, const struct keyword_table *keywords, unsigned depth, struct search_key *k)
{
    switch (k->op) {
    case PB__SEARCH_KEY__OP__AND:
    case PB__SEARCH_KEY__OP__OR:
    case PB__SEARCH_KEY__OP__NOT:
        return compile_children(s, keywords, depth, k);
    case PB__SEARCH_KEY__OP__UIDS:
        return compile_uids(s, k);
    case PB__SEARCH_KEY__OP__KEYWORD:
        k->keyword = keyword_find(keywords, slice_str(k->pb->name));
        return OK;
    case PB__SEARCH_KEY__OP__HEADER:
    case PB__SEARCH_KEY__OP__ADDRESS:
        return compile_field(s, k);
    case PB__SEARCH_KEY__OP__BODY:
    case PB__SEARCH_KEY__OP__TEXT:
        return compile_body(s, k);
    case PB__SEARCH_KEY__OP__SENT:
        return query_cache(s, k, SEARCH_COLUMN_SENT);
    case PB__SEARCH_KEY__OP__ALL:
    case PB__SEARCH_KEY__OP__FLAGS:
    case PB__SEARCH_KEY__OP__LARGER:
    case PB__SEARCH_KEY__OP__SMALLER:
    case PB__SEARCH_KEY__OP__INTERNAL:
    case PB__SEARCH_KEY__OP__SAVED:
    case PB__SEARCH_KEY__OP__MODSEQ:
    case PB__SEARCH_KEY__OP__NEW_SINCE_UID:
    case PB__SEARCH_KEY__OP__EMAILID:
    case PB__SEARCH_KEY__OP__THREADID:
        return OK;
    case _PB__SEARCH_KEY__OP_IS_INT_SIZE:
        break;
    }
    return ERR_INVAL;
}

static enum err compile_key(struct search *s, const Pb__SearchKey *pb, const struct keyword_table *keywords,
                            unsigned depth, struct search_key *k)
{
    if (++s->n_keys > SEARCH_KEYS_MAX || depth > SEARCH_DEPTH_MAX) {
        return ERR_LIMIT;
    }
    k->op = pb->op;
    k->pb = pb;
    return compile_op(s, keywords, depth, k);
}

/* --- order --- */

static uint8_t leaf_cost(const struct search_key *k)
{
    if (k->op == PB__SEARCH_KEY__OP__UIDS) {
        return COST_SET;
    }
    if (k->op == PB__SEARCH_KEY__OP__KEYWORD) {
        return COST_ROW_MORE;
    }
    if (k->op == PB__SEARCH_KEY__OP__EMAILID || k->op == PB__SEARCH_KEY__OP__THREADID ||
        k->op == PB__SEARCH_KEY__OP__SENT) {
        return COST_ID;
    }
    if (k->op == PB__SEARCH_KEY__OP__HEADER || k->op == PB__SEARCH_KEY__OP__ADDRESS) {
        return k->field == MSG_FIELD_OTHER ? COST_HEADER : COST_CACHED;
    }
    if (k->op == PB__SEARCH_KEY__OP__BODY || k->op == PB__SEARCH_KEY__OP__TEXT) {
        return COST_TEXT;
    }
    return COST_ROW;
}

static uint8_t leaf_level(uint8_t cost)
{
    if (cost <= COST_ROW_MORE) {
        return SEARCH_ROW;
    }
    if (cost <= COST_CACHED) {
        return SEARCH_RECORD;
    }
    if (cost == COST_HEADER) {
        return SEARCH_HEADER;
    }
    return SEARCH_BODY;
}

/* Cheap children first, the order kept within a cost. */
static enum err sort_children(struct search *s, struct search_key *k)
{
    struct search_key *sorted = arena_calloc(s->arena, k->n_children + 1, sizeof(*sorted));
    size_t n = 0;
    TRY_ALLOC(sorted);
    for (int cost = 0; cost < COSTS; cost++) {
        for (size_t i = 0; i < k->n_children; i++) {
            if (k->children[i].cost == cost) {
                sorted[n++] = k->children[i];
            }
        }
    }
    k->children = sorted;
    return OK;
}

/* A key with children may be decided from the lowest level of a child on, and has the cost of its dearest child. */
static enum err order_keys(struct search *s, struct search_key *k)
{
    if (k->n_children == 0) {
        k->cost = leaf_cost(k);
        k->reads = leaf_level(k->cost);
        k->level = k->indexed || k->cursor != NULL ? SEARCH_ROW : k->reads;
        return OK;
    }
    k->level = SEARCH_BODY;
    k->cost = COST_ROW;
    for (size_t i = 0; i < k->n_children; i++) {
        struct search_key *child = &k->children[i];
        TRY(order_keys(s, child));
        if (child->level < k->level) {
            k->level = child->level;
        }
        if (child->cost > k->cost) {
            k->cost = child->cost;
        }
    }
    return sort_children(s, k);
}

/* --- narrowing --- */

enum err search_narrow(struct search *s, const struct uidset *set)
{
    if (!s->narrowed) {
        s->narrowed = true;
        return uidset_copy(&s->narrow, set);
    }
    SCOPED_UIDSET(both);
    TRY(uidset_intersect(&both, &s->narrow, set));
    struct uidset old = s->narrow;
    s->narrow = both;
    both = old;
    return OK;
}

/* Keys about UIDs that every match must fulfil limit the walk. The keys themselves are then true of each message. */
static enum err narrow_by_key(struct search *s, struct search_key *k)
{
    if (k->op == PB__SEARCH_KEY__OP__UIDS) {
        k->op = PB__SEARCH_KEY__OP__ALL;
        return search_narrow(s, &s->sets[k->set]);
    }
    if (k->op == PB__SEARCH_KEY__OP__NEW_SINCE_UID && k->pb->number <= UINT32_MAX) {
        k->op = PB__SEARCH_KEY__OP__ALL;
        if (k->pb->number > s->uid_min) {
            s->uid_min = (uint32_t)k->pb->number;
        }
        return OK;
    }
    if (k->op != PB__SEARCH_KEY__OP__AND) {
        return OK;
    }
    for (size_t i = 0; i < k->n_children; i++) {
        TRY(narrow_by_key(s, &k->children[i]));
    }
    return OK;
}

/* --- all --- */

void search_init(struct search *s)
{
    s->n_keys = 0;
    s->sets = NULL;
    s->n_sets = 0;
    uidset_init(&s->narrow);
    s->narrowed = false;
    s->uid_min = 1;
    s->n_texts = 0;
    s->n_needles = 0;
    s->cursors = NULL;
    s->query = NULL;
    s->spent = 0;
    s->progress = false;
    s->overdue = false;
    s->paused = false;
    s->at = (struct search_position){.parser = NULL};
    s->serial = 0;
    buf_init(&s->adjusted, PACK_RECORD_RAW_MAX);
    buf_init(&s->sections, PACK_RECORD_RAW_MAX);
    buf_init(&s->header, SEARCH_HEADER_BYTES_MAX);
    buf_init(&s->raw, SIZE_MAX / 2);
    buf_init(&s->decoded, SIZE_MAX / 2);
    buf_init(&s->canonical, SIZE_MAX / 2);
    buf_init(&s->mapped, SIZE_MAX / 2);
    buf_init(&s->parts, SIZE_MAX / 2);
}

void search_position_reset(struct search_position *at)
{
    msg_parser_free(at->parser);
    msg_view_close(&at->pass.view);
    *at = (struct search_position){.parser = NULL};
}

enum err search_compile(struct search *s, const Pb__SearchKey *key, const struct keyword_table *keywords)
{
    search_init(s);
    if (key == NULL) {
        return ERR_INVAL;
    }
    s->root = arena_zalloc(s->arena, sizeof(*s->root));
    TRY_ALLOC(s->root);
    TRY(compile_key(s, key, keywords, 1, s->root));
    TRY(narrow_by_key(s, s->root));
    TRY(order_keys(s, s->root));
    s->active = arena_calloc(s->arena, s->n_texts + 1, sizeof(struct search_key *));
    TRY_ALLOC(s->active);
    return OK;
}

void search_fini(struct search *s)
{
    for (size_t i = 0; i < s->n_sets; i++) {
        uidset_fini(&s->sets[i]);
    }
    mem_free(s->sets);
    s->sets = NULL;
    s->n_sets = 0;
    text_query_free(s->query);
    s->query = NULL;
    search_position_reset(&s->at);
    uidset_fini(&s->narrow);
    buf_fini(&s->adjusted);
    buf_fini(&s->sections);
    buf_fini(&s->header);
    buf_fini(&s->raw);
    buf_fini(&s->decoded);
    buf_fini(&s->canonical);
    buf_fini(&s->mapped);
    buf_fini(&s->parts);
}
