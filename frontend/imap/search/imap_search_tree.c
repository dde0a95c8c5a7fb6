/* AND, OR, NOT and parentheses in a search program (RFC 3501, 6.4.4).
 *
 * IMAP's OR has two arguments, so a client that looks for many alternatives has to nest it. This parser keeps its
 * stacks on the heap, and so accepts any depth. It turns nested ORs into one key with many children, does the same for
 * AND, and drops double negations. The time is linear, because operands stay on their stack until an operator of
 * another kind needs them as one key. */
#include "frontend/imap/search/imap_search.h"
#include "proto/base/scope.h"

#define OP_NONE PB__SEARCH_KEY__OP__ALL

/* An operator whose operands are still being parsed. */
struct key_group {
    Pb__SearchKey__Op op;
    bool in_parentheses;
    size_t n_parsed;
    size_t first; /* its first key on the stack of operands */
};

struct key_parser {
    struct imap_cursor *c;
    struct buf groups;   /* a stack of key_group */
    struct buf operands; /* a stack of pointers to keys */
    /* The expression that was parsed last: this operator, applied to the operands from last_first on. With OP_NONE it
     * is a single operand. */
    Pb__SearchKey__Op last_op;
    size_t last_first;
};

static void key_parser_fini(struct key_parser *p)
{
    buf_fini(&p->groups);
    buf_fini(&p->operands);
}

static size_t operand_count(const struct key_parser *p)
{
    return p->operands.len / sizeof(Pb__SearchKey *);
}

static bool operand_push(struct key_parser *p, Pb__SearchKey *key)
{
    p->last_op = OP_NONE;
    p->last_first = operand_count(p);
    return buf_append(&p->operands, &key, sizeof(Pb__SearchKey *)) == OK || imap_parse_nomem(p->c);
}

/* Replaces the operands of the last expression with one key. */
static bool operands_reduce(struct key_parser *p)
{
    if (p->last_op == OP_NONE) {
        return true;
    }
    const size_t offset = p->last_first * sizeof(Pb__SearchKey *);
    Pb__SearchKey *const *children = (Pb__SearchKey *const *)(const void *)(p->operands.base + offset);
    Pb__SearchKey *key = imap_search_key_new(p->c, p->last_op, children, operand_count(p) - p->last_first);
    buf_truncate(&p->operands, offset);
    return key != NULL && operand_push(p, key);
}

static bool group_push(struct key_parser *p, Pb__SearchKey__Op op, bool in_parentheses)
{
    const struct key_group group = {.op = op, .in_parentheses = in_parentheses, .first = operand_count(p)};
    return buf_append(&p->groups, &group, sizeof(group)) == OK || imap_parse_nomem(p->c);
}

/* *("(" / "OR" SP / "NOT" SP) */
static bool groups_open(struct key_parser *p)
{
    for (bool ok = true; ok;) {
        if (imap_take_open(p->c)) {
            ok = group_push(p, PB__SEARCH_KEY__OP__AND, true);
        } else if (imap_take_word(p->c, "OR")) {
            ok = imap_parse_sp(p->c) && group_push(p, PB__SEARCH_KEY__OP__OR, false);
        } else if (imap_take_word(p->c, "NOT")) {
            ok = imap_parse_sp(p->c) && group_push(p, PB__SEARCH_KEY__OP__NOT, false);
        } else {
            return true;
        }
    }
    return false;
}

static bool group_is_complete(const struct key_parser *p, const struct key_group *g)
{
    if (g->op == PB__SEARCH_KEY__OP__AND) {
        struct imap_cursor ahead = *p->c;
        return !imap_take_sp(&ahead);
    }
    return g->op == PB__SEARCH_KEY__OP__NOT || g->n_parsed == 2;
}

/* Makes the last expression an operand of the group. */
static bool group_add(struct key_parser *p, struct key_group *g)
{
    g->n_parsed++;
    if (g->op == PB__SEARCH_KEY__OP__AND && g->n_parsed == 1 && group_is_complete(p, g)) {
        return true; /* the parentheses enclose a single expression */
    }
    if (g->op == PB__SEARCH_KEY__OP__NOT && p->last_op == PB__SEARCH_KEY__OP__NOT) {
        p->last_op = OP_NONE;
        return true;
    }
    if (p->last_op != g->op && !operands_reduce(p)) {
        return false;
    }
    p->last_op = g->op;
    p->last_first = g->first;
    return true;
}

/* After a key without operands: closes the groups that it completes, and takes the space before the next key. */
static bool groups_close(struct key_parser *p)
{
    while (p->groups.len > 0) {
        const size_t offset = p->groups.len - sizeof(struct key_group);
        struct key_group *g = (struct key_group *)(void *)(p->groups.base + offset);
        if (!group_add(p, g)) {
            return false;
        }
        if (!group_is_complete(p, g)) {
            return imap_parse_sp(p->c);
        }
        if (g->in_parentheses && !imap_parse_close(p->c)) {
            return false;
        }
        buf_truncate(&p->groups, offset);
    }
    return true;
}

/* search-key *(SP search-key) */
bool imap_parse_search_keys(struct imap_cursor *c, struct imap_search *s, Pb__SearchKey **out)
{
    SCOPED(key_parser_fini) struct key_parser p = {.c = c};
    buf_init(&p.groups, SIZE_MAX / 2); /* the length of the command bounds both stacks */
    buf_init(&p.operands, SIZE_MAX / 2);
    if (!group_push(&p, PB__SEARCH_KEY__OP__AND, false)) {
        return false;
    }
    do {
        Pb__SearchKey *key;
        if (!groups_open(&p) || !imap_parse_search_key(c, s, &key) || !operand_push(&p, key) || !groups_close(&p)) {
            return false;
        }
    } while (p.groups.len > 0);
    if (!operands_reduce(&p)) {
        return false;
    }
    memcpy(out, p.operands.base, sizeof(Pb__SearchKey *));
    return true;
}
