/* Looks for the needles of TEXT and BODY keys in the texts of a message. */
#include "storage/search/search_internal.h"

struct scan_pass {
    struct search_pass pass; /* first: find_needles gets its address */
    enum text_zone zone;
    size_t n;       /* keys in search.active */
    size_t longest; /* bytes of the longest needle */
};

static bool in_zone(const struct search_key *k, const struct search_message *m, enum text_zone zone)
{
    return (k->op == PB__SEARCH_KEY__OP__TEXT || k->op == PB__SEARCH_KEY__OP__BODY) &&
           (search_key_zones(k, m) >> zone & 1) != 0;
}

/* Text keys that can be found in the zone, and can still change the answer. */
static void gather_below(struct scan_pass *p, struct search_key *k)
{
    if (search_decided(p->pass.s, k)) {
        return;
    }
    if (in_zone(k, p->pass.m, p->zone)) {
        p->pass.s->active[p->n++] = k;
        if (k->needle.n > p->longest) {
            p->longest = k->needle.n;
        }
    }
    for (size_t i = 0; i < k->n_children; i++) {
        gather_below(p, &k->children[i]);
    }
}

/* The active keys depend only on the answers so far. So a pass does the same work, whether it pauses or not. */
static void gather(struct scan_pass *p)
{
    p->n = 0;
    p->longest = 1;
    gather_below(p, p->pass.s->root);
    p->pass.done = p->n == 0;
}

/* Searches the bytes that are new, and keeps the end of the text: a needle may begin there. */
static enum err find_needles(struct search_pass *pass)
{
    struct scan_pass *p = (struct scan_pass *)pass;
    struct search *s = pass->s;
    struct slice all = buf_slice(&s->mapped);
    const size_t kept = s->at.pass.kept;
    const size_t before = p->n;
    if (p->n > SEARCH_FREE_KEYS) {
        TRY(search_work_add(s, pass->m, (uint64_t)(all.n - kept) * (p->n - SEARCH_FREE_KEYS)));
    }
    for (size_t i = 0; i < p->n;) {
        struct search_key *k = s->active[i];
        size_t from = kept >= k->needle.n ? kept - (k->needle.n - 1) : 0;
        if (search_contains(slice_sub(all, from, all.n), k->needle)) {
            k->serial = s->serial;
            k->answer = SEARCH_YES;
            s->active[i] = s->active[--p->n];
        } else {
            i++;
        }
    }
    if (all.n >= p->longest) {
        buf_consume(&s->mapped, all.n - (p->longest - 1));
    }
    if (p->n < before) {
        enum search_answer root;
        TRY(search_eval(s, pass->m, SEARCH_BODY, &root));
        gather(p);
    }
    return OK;
}

enum err search_scan(struct search *s, struct search_message *m)
{
    struct scan_pass p = {.pass = {.s = s, .m = m, .take = find_needles}};
    for (; m->counters.zone < TEXT_ZONES; m->counters.zone++) {
        p.zone = (enum text_zone)m->counters.zone;
        gather(&p);
        if (p.n > 0) {
            TRY(search_pass_run(&p.pass, p.zone));
        }
    }
    return OK;
}
