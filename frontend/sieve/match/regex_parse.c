#include "frontend/sieve/match/regex.h"

#include "proto/base/minmax.h"

/* Parsing and emitting call themselves for each level, on a fiber's stack. */
#define GROUPS_DEPTH_MAX 20
#define HEIGHT_MAX (4 * GROUPS_DEPTH_MAX + 4)
#define COUNT_MAX 32767

#define TOO_LARGE "the regular expression is too large"
#define TOO_DEEP "the regular expression is nested too deeply"
#define BAD_COUNT "the regular expression has a bad count in { }; a plain { needs two backslashes before it"

struct regex_parser {
    struct slice key;
    size_t at;
    struct nfa *nfa;
    struct arena *arena;
    uint32_t n_groups;
    uint32_t depth;
    const char **why;
};

static const struct {
    uint8_t letter;
    struct nfa_inst inst;
} escapes[] = {
    {'w', {NFA_CLASS, NFA_WORD, 0}},
    {'W', {NFA_NOT_CLASS, NFA_WORD, 0}},
    {'s', {NFA_CLASS, NFA_SPACE, 0}},
    {'S', {NFA_NOT_CLASS, NFA_SPACE, 0}},
    {'d', {NFA_CLASS, NFA_DIGIT, 0}},
    {'D', {NFA_NOT_CLASS, NFA_DIGIT, 0}},
    {'b', {NFA_ASSERT, NFA_AT_BOUNDARY, 0}},
    {'B', {NFA_ASSERT, NFA_AT_NO_BOUNDARY, 0}},
    {'<', {NFA_ASSERT, NFA_AT_WORD_BEGIN, 0}},
    {'>', {NFA_ASSERT, NFA_AT_WORD_END, 0}},
    {'`', {NFA_ASSERT, NFA_AT_BEGIN, 0}},
    {'\'', {NFA_ASSERT, NFA_AT_END, 0}},
    {'t', {NFA_CHAR, '\t', 0}},
    {'r', {NFA_CHAR, '\r', 0}},
    {'n', {NFA_CHAR, '\n', 0}},
};

static enum err regex_refuse(struct regex_parser *p, const char *why)
{
    *p->why = why;
    return ERR_INVAL;
}

static bool regex_sees(const struct regex_parser *p, const char *one_of)
{
    return p->at < p->key.n && p->key.p[p->at] != 0 && strchr(one_of, p->key.p[p->at]) != NULL;
}

static bool regex_skips(struct regex_parser *p, const char *one_of)
{
    bool seen = regex_sees(p, one_of);
    p->at += seen;
    return seen;
}

static enum err regex_node_new(struct regex_parser *p, enum regex_kind kind, struct regex_node **out)
{
    struct regex_node *node = arena_zalloc(p->arena, sizeof(*node));
    TRY_ALLOC(node);
    node->kind = kind;
    *out = node;
    return OK;
}

/* Accounts for a child, which makes the node larger by `size`. */
static enum err regex_node_grow(struct regex_parser *p, struct regex_node *node, const struct regex_node *child,
                                uint64_t size)
{
    if (node->size + size > NFA_KEY_SIZE_MAX) {
        return regex_refuse(p, TOO_LARGE);
    }
    if (child->height >= HEIGHT_MAX) {
        return regex_refuse(p, TOO_DEEP);
    }
    node->size += (uint32_t)size;
    node->height = u32_max(node->height, child->height + 1);
    return OK;
}

static enum err regex_parse_escape(struct regex_parser *p, struct nfa_inst *out)
{
    if (p->at == p->key.n) {
        return regex_refuse(p, "the regular expression ends with a backslash");
    }
    struct nfa_char c = nfa_char_of(p->nfa, nfa_read(p->nfa, p->key, &p->at));
    for (size_t i = 0; i < sizeof(escapes) / sizeof(escapes[0]); i++) {
        if (escapes[i].letter == c.code) {
            *out = escapes[i].inst;
            return OK;
        }
    }
    if ((c.classes & NFA_DIGIT) != 0) {
        return regex_refuse(p, "the regular expression has a back reference, which is not supported");
    }
    *out = (struct nfa_inst){NFA_CHAR, c.upper, 0};
    return OK;
}

static enum err regex_parse_instruction(struct regex_parser *p, struct nfa_inst *out)
{
    uint32_t code = nfa_read(p->nfa, p->key, &p->at);
    switch (code) {
    case '\\':
        return regex_parse_escape(p, out);
    case '[':
        return regex_parse_bracket(p->key, &p->at, p->nfa, out, p->why);
    case '*':
    case '+':
    case '?':
    case '{':
        return regex_refuse(p, "the regular expression has a *, +, ? or { with nothing before it to repeat");
    case '.':
        *out = NFA_ANY_CHAR;
        return OK;
    case '^':
        *out = (struct nfa_inst){NFA_ASSERT, NFA_AT_BEGIN, 0};
        return OK;
    case '$':
        *out = (struct nfa_inst){NFA_ASSERT, NFA_AT_END, 0};
        return OK;
    default:
        *out = (struct nfa_inst){NFA_CHAR, nfa_char_of(p->nfa, code).upper, 0};
        return OK;
    }
}

static enum err regex_parse_choice(struct regex_parser *p, struct regex_node **out);

static enum err regex_parse_group(struct regex_parser *p, struct regex_node **out)
{
    if (p->depth == GROUPS_DEPTH_MAX) {
        return regex_refuse(p, TOO_DEEP);
    }
    struct regex_node *group;
    TRY(regex_node_new(p, REGEX_GROUP, &group));
    group->number = ++p->n_groups;
    p->depth++;
    TRY(regex_parse_choice(p, &group->child));
    p->depth--;
    if (!regex_skips(p, ")")) {
        return regex_refuse(p, "the regular expression has a ( without its )");
    }
    TRY(regex_node_grow(p, group, group->child, group->child->size + 2));
    *out = group;
    return OK;
}

/* atom = "(" choice ")" / "[" bracket "]" / "\" character / "." / "^" / "$" / character */
static enum err regex_parse_atom(struct regex_parser *p, struct regex_node **out)
{
    if (regex_skips(p, "(")) {
        return regex_parse_group(p, out);
    }
    struct regex_node *node;
    TRY(regex_node_new(p, REGEX_INSTRUCTION, &node));
    TRY(regex_parse_instruction(p, &node->inst));
    node->size = 1;
    *out = node;
    return OK;
}

/* Without a digit the number stays as it is. Numbers above COUNT_MAX stay above it. */
static void regex_parse_number(struct regex_parser *p, uint32_t *io_number)
{
    for (uint32_t number = 0; regex_sees(p, "0123456789"); p->at++) {
        number = u32_min(number * 10 + (p->key.p[p->at] - (uint32_t)'0'), COUNT_MAX + 1);
        *io_number = number;
    }
}

/* quantifier = "*" / "+" / "?" / "{" number "}" / "{" [number] "," [number] "}" */
static enum err regex_parse_quantifier(struct regex_parser *p, struct regex_node *repeat)
{
    uint8_t sign = p->key.p[p->at++];
    repeat->min = sign == '+';
    repeat->max = REGEX_UNBOUNDED;
    if (sign == '?') {
        repeat->max = 1;
    }
    if (sign != '{') {
        return OK;
    }
    if (regex_sees(p, "}")) {
        return regex_refuse(p, BAD_COUNT);
    }
    regex_parse_number(p, &repeat->min);
    if (regex_skips(p, ",")) {
        regex_parse_number(p, &repeat->max);
    } else {
        repeat->max = repeat->min;
    }
    if (!regex_skips(p, "}") || repeat->min > repeat->max) {
        return regex_refuse(p, BAD_COUNT);
    }
    if (repeat->min > COUNT_MAX || repeat->max == COUNT_MAX + 1) {
        return regex_refuse(p, TOO_LARGE);
    }
    return OK;
}

/* As regex_emit.c writes it. It is never 0, so that emitting takes no longer than the size says. */
static uint64_t size_of_repeat(const struct regex_node *repeat)
{
    uint64_t once = repeat->child->size;
    if (repeat->max == REGEX_UNBOUNDED) {
        return u32_max(repeat->min, 1) * once + 1 + (repeat->min == 0);
    }
    return u64_max(repeat->max * once + (repeat->max - repeat->min), 1);
}

/* piece = atom *quantifier */
static enum err regex_parse_piece(struct regex_parser *p, struct regex_node **out)
{
    struct regex_node *node;
    TRY(regex_parse_atom(p, &node));
    while (node->inst.op != NFA_ASSERT && regex_sees(p, "*+?{")) {
        struct regex_node *repeat;
        TRY(regex_node_new(p, REGEX_REPEAT, &repeat));
        repeat->child = node;
        TRY(regex_parse_quantifier(p, repeat));
        TRY(regex_node_grow(p, repeat, node, size_of_repeat(repeat)));
        node = repeat;
    }
    *out = node;
    return OK;
}

/* sequence = *piece. Outside of groups a ")" is an ordinary character. */
static enum err regex_parse_sequence(struct regex_parser *p, struct regex_node **out)
{
    struct regex_node *sequence;
    TRY(regex_node_new(p, REGEX_SEQUENCE, &sequence));
    struct regex_node **last = &sequence->child;
    while (p->at < p->key.n && !regex_sees(p, "|") && !(p->depth > 0 && regex_sees(p, ")"))) {
        TRY(regex_parse_piece(p, last));
        TRY(regex_node_grow(p, sequence, *last, (*last)->size));
        last = &(*last)->sibling;
    }
    *out = sequence;
    return OK;
}

/* choice = sequence *("|" sequence) */
static enum err regex_parse_choice(struct regex_parser *p, struct regex_node **out)
{
    struct regex_node *choice;
    TRY(regex_node_new(p, REGEX_CHOICE, &choice));
    struct regex_node **last = &choice->child;
    for (bool more = true; more; last = &(*last)->sibling) {
        TRY(regex_parse_sequence(p, last));
        more = regex_skips(p, "|");
        TRY(regex_node_grow(p, choice, *last, (*last)->size + 2 * (uint64_t)more));
    }
    *out = choice;
    return OK;
}

enum err regex_parse(struct slice key, struct nfa *nfa, struct arena *arena, struct regex_tree *out,
                     const char **out_why)
{
    struct regex_parser p = {.key = key, .nfa = nfa, .arena = arena, .why = out_why};
    if (key.n > REGEX_BYTES_MAX) {
        return regex_refuse(&p, TOO_LARGE);
    }
    struct regex_node *root;
    TRY(regex_parse_choice(&p, &root));
    *out = (struct regex_tree){.root = root, .n_groups = p.n_groups};
    return OK;
}
