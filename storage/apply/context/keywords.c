#include "proto/base/err.h"
#include "proto/base/scope.h"
#include "storage/apply/context/op.h"

size_t op_keywords_max(const struct op_context *ox)
{
    return ox->head.level >= LEVEL_KEYWORDS_COUNTED ? KEYWORDS_MAX : KEYWORDS_UNCOUNTED;
}

struct planning {
    const struct op_mailbox *mailbox;
    const struct keyword_table *table;
    size_t max;
    size_t next;         /* the lowest number that was never given */
    struct flagset used; /* numbers in use; only of a mailbox that counts uses */
};

/* Finds a name among those that this request adds. -1: it is not there. */
static int fresh_find(const struct op_keywords *p, struct slice name)
{
    for (size_t i = 0; i < p->n_fresh; i++) {
        if (slice_ieq(p->fresh[i].name, name)) {
            return p->fresh[i].number;
        }
    }
    return -1;
}

/* Takes a number that no message has, or a new one. */
static enum err take_number(struct planning *pl, uint16_t *out)
{
    for (uint16_t k = 0; pl->mailbox->row.counted != 0 && k < pl->table->n; k++) {
        if (!flagset_has_keyword(&pl->used, k)) {
            flagset_add_keyword(&pl->used, k);
            *out = k;
            return OK;
        }
    }
    if (pl->next >= pl->max) {
        return ERR_LIMIT;
    }
    *out = (uint16_t)pl->next++;
    return OK;
}

static enum err plan_one(struct planning *pl, struct slice name, bool make, struct op_keywords *p)
{
    TRY(keyword_check(name));
    int number = keyword_find(pl->table, name);
    if (number < 0) {
        number = fresh_find(p, name);
    }
    if (number < 0 && !make) {
        return OK;
    }
    if (number < 0) {
        struct op_keyword *fresh = &p->fresh[p->n_fresh];
        TRY(take_number(pl, &fresh->number));
        fresh->name = name;
        number = fresh->number;
        p->n_fresh++;
    }
    p->numbers[p->n++] = (uint16_t)number;
    return OK;
}

/* The keywords that this request names are in use, too, whether messages have them yet or not. */
static enum err find_used(struct op_context *ox, struct planning *pl, const struct slice *names, size_t n)
{
    const struct op_mailbox *m = pl->mailbox;
    if (m->row.counted == 0) {
        return OK;
    }
    TRY(keyword_uses_get(&ox->store, m->account->id, m->id, &pl->used));
    for (size_t i = 0; i < n; i++) {
        int number = keyword_find(pl->table, names[i]);
        if (number >= 0) {
            flagset_add_keyword(&pl->used, (uint16_t)number);
        }
    }
    return OK;
}

/* The new table has to fit into replies. */
static enum err check_bytes(const struct keyword_table *table, const struct op_keywords *p)
{
    size_t bytes = 0;
    for (size_t i = 0; i < table->n; i++) {
        bytes += strlen(table->names[i]) + 3;
    }
    for (size_t i = 0; i < p->n_fresh; i++) {
        uint16_t number = p->fresh[i].number;
        bytes += p->fresh[i].name.n + 3;
        bytes -= number < table->n ? strlen(table->names[number]) + 3 : 0;
    }
    if (bytes > KEYWORD_TABLE_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err op_keywords_plan(struct op_context *ox, const struct op_mailbox *m, const struct slice *names, size_t n,
                          bool make, struct op_keywords *out)
{
    struct keyword_table table;
    struct planning pl = {.mailbox = m, .table = &table, .max = op_keywords_max(ox)};
    memset(out, 0, sizeof(*out));
    if (n == 0) {
        return OK;
    }
    if (n > pl.max) {
        return ERR_LIMIT;
    }
    TRY(keyword_table_get(&ox->store, m->account->id, m->id, m->row.keywords, ox->arena, &table));
    pl.next = table.n;
    out->numbers = arena_calloc(ox->arena, n, sizeof(*out->numbers));
    out->fresh = arena_calloc(ox->arena, n, sizeof(*out->fresh));
    if (out->numbers == NULL || out->fresh == NULL) {
        return ERR_NOMEM;
    }
    TRY(find_used(ox, &pl, names, n));
    for (size_t i = 0; i < n; i++) {
        TRY(plan_one(&pl, names[i], make, out));
    }
    if (out->n_fresh > 0) {
        return check_bytes(&table, out);
    }
    return OK;
}

enum err op_keywords_commit(struct op_context *ox, struct op_mailbox *m, const struct op_keywords *plan)
{
    for (size_t i = 0; i < plan->n_fresh; i++) {
        uint16_t number = plan->fresh[i].number;
        ASSERT(number <= m->row.keywords);
        TRY(keyword_put(&ox->store, m->account->id, m->id, number, plan->fresh[i].name));
        m->row.keywords += number == m->row.keywords;
        m->dirty = true;
        ox->changed = true;
    }
    if (m->row.counted == 0 && m->row.keywords > KEYWORDS_UNCOUNTED) {
        TRY(keyword_uses_make(&ox->store, m->account->id, m->id));
        m->row.counted = 1;
    }
    return OK;
}

/* Plans one more name, or nothing if it is bad or finds no room. */
static void plan_one_if_possible(struct planning *pl, struct slice name, struct op_keywords *p)
{
    const struct op_keywords before = *p;
    size_t next = pl->next;
    if (plan_one(pl, name, true, p) != OK || (p->n_fresh > before.n_fresh && check_bytes(pl->table, p) != OK)) {
        *p = before;
        pl->next = next;
    }
}

enum err op_keywords_add_some(struct op_context *ox, struct op_mailbox *m, const struct slice *names, size_t n,
                              struct flagset *io_flags, size_t *out_added)
{
    struct keyword_table table;
    struct planning pl = {.mailbox = m, .table = &table, .max = op_keywords_max(ox), .next = m->row.keywords};
    if (n == 0) {
        return OK;
    }
    SCOPED_ARENA(arena, SIZE_MAX / 2); /* the tables of hundreds of mailboxes would fill the entry's own */
    struct op_keywords plan = {.numbers = arena_calloc(&arena, n, sizeof(*plan.numbers)),
                               .fresh = arena_calloc(&arena, n, sizeof(*plan.fresh))};
    if (plan.numbers == NULL || plan.fresh == NULL) {
        return ERR_NOMEM;
    }
    TRY(keyword_table_get(&ox->store, m->account->id, m->id, m->row.keywords, &arena, &table));
    TRY(find_used(ox, &pl, names, n));
    for (size_t i = 0; i < n; i++) {
        plan_one_if_possible(&pl, names[i], &plan);
    }
    for (size_t i = 0; i < plan.n; i++) {
        flagset_add_keyword(io_flags, plan.numbers[i]);
    }
    if (out_added != NULL) {
        *out_added = plan.n;
    }
    return op_keywords_commit(ox, m, &plan);
}
