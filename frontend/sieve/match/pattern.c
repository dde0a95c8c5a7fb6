/* :matches and :regex: a scan with all keys tells whether a value matches, and only then are match variables sought. */
#include "frontend/sieve/match/method.h"

#include "frontend/sieve/match/regex.h"
#include "frontend/sieve/match/scan.h"
#include "frontend/sieve/match/wildcards.h"
#include "proto/base/scope.h"

#define STEPS_OF_INSTRUCTION 25
#define STEPS_OF_KEY_OCTET 60

struct patterns {
    struct nfa nfa;
    struct nfa_scan scan;
    uint64_t keys_bytes;
};

static void patterns_init(struct match_task *t)
{
    struct patterns *p = t->state;
    p->nfa = nfa_make(t->how.comparator);
}

static void patterns_fini(struct match_task *t)
{
    struct patterns *p = t->state;
    nfa_scan_fini(&p->scan);
    nfa_fini(&p->nfa);
}

static enum err patterns_add_wildcards(struct match_task *t, struct slice key)
{
    struct patterns *p = t->state;
    p->keys_bytes += key.n;
    return wildcards_compile(key, &p->nfa);
}

static enum err patterns_add_regex(struct match_task *t, struct slice key)
{
    struct patterns *p = t->state;
    SCOPED_ARENA(arena, REGEX_TREE_BYTES_MAX);
    struct regex_tree tree;
    p->keys_bytes += key.n;
    TRY(regex_parse(key, &p->nfa, &arena, &tree, &t->why));
    return regex_emit(&tree, &p->nfa);
}

static enum err patterns_prepare(struct match_task *t)
{
    struct patterns *p = t->state;
    uint64_t steps = p->keys_bytes * STEPS_OF_KEY_OCTET + (uint64_t)nfa_size(&p->nfa) * STEPS_OF_INSTRUCTION;
    TRY(sieve_budget_spend(t->budget, steps));
    return nfa_scan_init(&p->scan, &p->nfa, t->budget);
}

static void patterns_begin(struct match_task *t)
{
    struct patterns *p = t->state;
    nfa_scan_begin(&p->scan);
}

static enum err patterns_feed(struct match_task *t, struct slice piece)
{
    struct patterns *p = t->state;
    TRY(nfa_scan_feed(&p->scan, piece));
    t->matched = p->scan.walk.matched;
    return OK;
}

static enum err patterns_end(struct match_task *t)
{
    struct patterns *p = t->state;
    TRY(nfa_scan_end(&p->scan));
    t->matched = p->scan.walk.matched;
    return OK;
}

static enum err patterns_capture(struct match_task *t, struct slice value, struct sieve_captures *out)
{
    const struct patterns *p = t->state;
    return nfa_capture(&p->nfa, value, t->budget, out);
}

/* A place in a value, and the same place in its folded form. */
struct unfolding {
    struct slice value;
    size_t at;
    size_t folded_at;
    struct buf scratch;
};

static void unfolding_fini(struct unfolding *u)
{
    buf_fini(&u->scratch);
}

/* Moves on to the first character that begins at or behind the folded offset. */
static enum err unfold_to(struct match_task *t, struct unfolding *u, size_t folded_at)
{
    const struct patterns *p = t->state;
    while (u->folded_at < folded_at && u->at < u->value.n) {
        size_t from = u->at;
        struct slice folded;
        (void)nfa_read(&p->nfa, u->value, &u->at);
        TRY(match_fold(t, slice_sub(u->value, from, u->at), &u->scratch, &folded));
        u->folded_at += folded.n;
    }
    return OK;
}

/* Under i;unicode-casemap the wildcards match the folded value, but the variables get the value's own characters. */
static enum err patterns_capture_wildcards(struct match_task *t, struct slice value, struct sieve_captures *out)
{
    if (t->how.comparator != SIEVE_UNICODE_CASEMAP || value.n == 0) {
        return patterns_capture(t, value, out);
    }
    SCOPED_BUF(scratch, SIZE_MAX / 2);
    SCOPED(unfolding_fini) struct unfolding u = {.value = value};
    buf_init(&u.scratch, SIZE_MAX / 2);
    struct slice folded;
    TRY(match_fold(t, value, &scratch, &folded));
    TRY(patterns_capture(t, folded, out));
    out->at[0] = value;
    for (uint32_t i = 1; i < out->n; i++) {
        size_t offset = (size_t)(out->at[i].p - folded.p);
        TRY(unfold_to(t, &u, offset));
        size_t from = u.at;
        TRY(unfold_to(t, &u, offset + out->at[i].n));
        out->at[i] = slice_sub(value, from, u.at);
    }
    return OK;
}

const struct match_method match_by_wildcards = {
    .state_bytes = sizeof(struct patterns),
    .init = patterns_init,
    .add_key = patterns_add_wildcards,
    .prepare = patterns_prepare,
    .begin = patterns_begin,
    .feed = patterns_feed,
    .end = patterns_end,
    .capture = patterns_capture_wildcards,
    .fini = patterns_fini,
};

/* Folding would spoil a key such as \w, so the automaton alone ignores case. */
const struct match_method match_by_regex = {
    .raw = true,
    .state_bytes = sizeof(struct patterns),
    .init = patterns_init,
    .add_key = patterns_add_regex,
    .prepare = patterns_prepare,
    .begin = patterns_begin,
    .feed = patterns_feed,
    .end = patterns_end,
    .capture = patterns_capture,
    .fini = patterns_fini,
};
