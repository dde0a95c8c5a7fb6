#include "frontend/mail/screen/screen.h"

#include <stdlib.h>

#include "frontend/backend/resolve_pending.h"
#include "frontend/mail/screen/dmarc_setting.h"
#include "proto/base/compare.h"

enum err screen_is_other_customer(struct screen_config cfg, const char *login, const char *user, bool *out)
{
    bool same = strcmp(login, user) == 0;
    if (!same && !cfg.users_are_customers) {
        TRY(backend_same_customer(cfg.backend, login, user, &same));
    }
    *out = !same;
    return OK;
}

enum err screen_is_spam_for(const struct screen *s, const char *user, bool *out)
{
    const bool submitted = slice_str(s->login).n > 0;
    if (s->spam && submitted && s->cfg.files_user_spam) {
        return screen_is_other_customer(s->cfg, s->login, user, out);
    }
    *out = s->spam && !submitted;
    return OK;
}

Pb__JunkCause screen_cause_of(bool spam, enum sender_listed listed)
{
    if (listed == SENDER_LISTED_BLOCKED) {
        return PB__JUNK_CAUSE__JUNK_BLOCKED;
    }
    return spam && listed != SENDER_LISTED_ALLOWED ? PB__JUNK_CAUSE__JUNK_SPAM : PB__JUNK_CAUSE__JUNK_NONE;
}

/* Contact forms fail DMARC too, and a user who forwards without a copy never looks into Junk. */
bool screen_keeps(struct screen_config cfg, Pb__JunkCause junk, bool has_copy)
{
    if (junk == PB__JUNK_CAUSE__JUNK_DMARC) {
        return cfg.keeps_junk && has_copy;
    }
    if (junk == PB__JUNK_CAUSE__JUNK_SPAM) {
        return cfg.keeps_junk;
    }
    return junk != PB__JUNK_CAUSE__JUNK_NONE;
}

bool screen_is_expendable(Pb__JunkCause junk, bool user_spam)
{
    return junk == PB__JUNK_CAUSE__JUNK_BLOCKED || (junk > PB__JUNK_CAUSE__JUNK_DMARC && !user_spam);
}

void screen_describe(struct screen_config cfg, Pb__JunkCause junk, Pb__Recipient *io)
{
    if (junk != PB__JUNK_CAUSE__JUNK_NONE && backend_has(cfg.backend, FEATURE_FORGERIES)) {
        io->junk_cause = junk;
        io->not_forwarded = screen_keeps(cfg, junk, true);
    }
}

enum err screen_user(const struct screen *s, const Pb__ResolvedTarget *user, Pb__JunkCause *out)
{
    struct backend *b = s->cfg.backend;
    enum sender_listed listed = SENDER_LISTED_NOT;
    enum dmarc_policy addressed = DMARC_POLICY_NONE;
    enum dmarc_policy own = DMARC_POLICY_NONE;
    bool spam;
    TRY(screen_is_spam_for(s, user->name, &spam));
    if (user->has_senders) {
        TRY(sender_lists_check(b, user->name, (struct account_id){user->account}, &s->from, &listed));
    }
    if (s->asked != DMARC_POLICY_NONE) {
        TRY(dmarc_setting_get(b, s->address, s->unset, &addressed));
        TRY(dmarc_setting_get(b, user->name, s->unset, &own));
    }
    *out = s->quarantined ? PB__JUNK_CAUSE__JUNK_MILTER : screen_cause_of(spam, listed);
    if (addressed != DMARC_POLICY_NONE || own != DMARC_POLICY_NONE) {
        *out = screen_graver(*out, PB__JUNK_CAUSE__JUNK_DMARC);
    }
    return OK;
}

/* --- forwards --- */

struct forward_edge {
    struct forward_node *to;
    struct forward_edge *next;
};

/* The state of one of ReadResolveResult.forwarders. */
struct forward_node {
    struct forward_edge *edges; /* The forwarders that this one leads to. */
    bool reached;               /* The message gets to this user. */
    bool cannot_leave;          /* The forward names another server, and mail cannot go there. */
    bool passes;                /* The user's forward passes the message on. */
    struct forward_node *next_to_visit;
};

struct forward_walk {
    const Pb__ReadResolveResult *answer;
    struct arena *arena;
    struct forward_node *nodes;
    struct forward_node *to_visit;
    uint64_t *stopped; /* The accounts that keep the message. They are sorted after the walk. */
    size_t n_stopped;
};

static void walk_reach(struct forward_walk *w, struct forward_node *node)
{
    if (!node->reached) {
        node->reached = true;
        node->next_to_visit = w->to_visit;
        w->to_visit = node;
    }
}

static bool walk_has_position(const struct forward_walk *w, uint32_t via)
{
    return via > 0 && via <= w->answer->n_forwarders;
}

static enum err walk_link(struct forward_walk *w, size_t index)
{
    const Pb__ResolvedTarget *f = w->answer->forwarders[index];
    if (f->n_via == 0) {
        walk_reach(w, &w->nodes[index]);
    }
    for (size_t i = 0; i < f->n_via; i++) {
        if (!walk_has_position(w, f->via[i])) {
            return ERR_HERE(ERR_CORRUPT);
        }
        struct forward_node *from = &w->nodes[f->via[i] - 1];
        from->edges = arena_dup(w->arena, &(struct forward_edge){&w->nodes[index], from->edges}, sizeof(*from->edges));
        TRY_ALLOC(from->edges);
    }
    return OK;
}

static void walk_stop_leaving(struct forward_walk *w)
{
    for (size_t i = 0; i < w->answer->n_targets; i++) {
        const Pb__ResolvedTarget *t = w->answer->targets[i];
        for (size_t k = 0; k < t->n_via && t->account == 0; k++) {
            if (walk_has_position(w, t->via[k])) {
                w->nodes[t->via[k] - 1].cannot_leave = true;
            }
        }
    }
}

static enum err walk_forwards(struct forward_walk *w, const struct screen *s)
{
    while (w->to_visit != NULL) {
        struct forward_node *node = w->to_visit;
        const Pb__ResolvedTarget *user = w->answer->forwarders[node - w->nodes];
        const bool has_copy = user->privacy == PB__FORWARD_PRIVACY__FORWARD_KEPT;
        Pb__JunkCause junk;
        w->to_visit = node->next_to_visit;
        TRY(screen_user(s, user, &junk));
        node->passes = !node->cannot_leave && !screen_keeps(s->cfg, junk, has_copy);
        if (!node->passes) {
            w->stopped[w->n_stopped++] = user->account;
        }
        for (const struct forward_edge *e = node->edges; e != NULL && node->passes; e = e->next) {
            walk_reach(w, e->to);
        }
    }
    qsort(w->stopped, w->n_stopped, sizeof(*w->stopped), compare_u64s);
    return OK;
}

/* Whether the message still reaches a target, other than as a stopped forwarder. */
static bool walk_retains(const struct forward_walk *w, const Pb__ResolvedTarget *t)
{
    bool reached = t->n_via == 0;
    for (size_t i = 0; i < t->n_via; i++) {
        reached = reached || (walk_has_position(w, t->via[i]) && w->nodes[t->via[i] - 1].passes);
    }
    return reached && bsearch(&t->account, w->stopped, w->n_stopped, sizeof(*w->stopped), compare_u64s) == NULL;
}

/* If several forwards lead to one remote target, one that passes the message on must own it. A forward without a copy
 * comes first, because its failure loses the message. Returns NULL if the directory's choice stands. */
static const Pb__ResolvedTarget *walk_find_other_owner(const struct forward_walk *w, const Pb__ResolvedTarget *t)
{
    const Pb__ResolvedTarget *best = NULL;
    int best_rank = -1;
    for (size_t i = 0; i < t->n_via && t->account == 0; i++) {
        if (!walk_has_position(w, t->via[i]) || !w->nodes[t->via[i] - 1].passes) {
            continue;
        }
        const Pb__ResolvedTarget *f = w->answer->forwarders[t->via[i] - 1];
        const int rank = 2 * (f->privacy == PB__FORWARD_PRIVACY__FORWARD_OPEN) + (f->account == t->forwarder);
        if (rank > best_rank) {
            best = f;
            best_rank = rank;
        }
    }
    if (best != NULL && best->account == t->forwarder) {
        return NULL;
    }
    return best;
}

static enum err walk_set_owner(const struct forward_walk *w, Pb__ResolvedTarget **io)
{
    const Pb__ResolvedTarget *owner = walk_find_other_owner(w, *io);
    if (owner == NULL) {
        return OK;
    }
    Pb__ResolvedTarget *t = arena_dup(w->arena, *io, sizeof(*t));
    TRY_ALLOC(t);
    t->forwarder = owner->account;
    t->shard = owner->shard;
    t->alias = owner->name;
    t->privacy = owner->privacy;
    *io = t;
    return OK;
}

static bool walk_changes_answer(const struct forward_walk *w)
{
    for (size_t i = 0; i < w->answer->n_targets; i++) {
        if (walk_find_other_owner(w, w->answer->targets[i]) != NULL) {
            return true;
        }
    }
    return w->n_stopped > 0;
}

/* Replaces the array by a filtered copy, which has room for the stopped forwarders. */
static enum err walk_filter(const struct forward_walk *w, Pb__ResolvedTarget ***io_targets, size_t *io_n)
{
    Pb__ResolvedTarget **retained = arena_calloc(w->arena, *io_n + w->n_stopped, sizeof(Pb__ResolvedTarget *));
    size_t n = 0;
    TRY_ALLOC(retained);
    for (size_t i = 0; i < *io_n; i++) {
        if (walk_retains(w, (*io_targets)[i])) {
            retained[n] = (*io_targets)[i];
            TRY(walk_set_owner(w, &retained[n++]));
        }
    }
    *io_targets = retained;
    *io_n = n;
    return OK;
}

static enum err walk_answer(const struct forward_walk *w, const Pb__ReadResolveResult **out)
{
    Pb__ReadResolveResult *r = arena_dup(w->arena, w->answer, sizeof(*r));
    TRY_ALLOC(r);
    TRY(walk_filter(w, &r->targets, &r->n_targets));
    TRY(walk_filter(w, &r->answering, &r->n_answering));
    for (size_t i = 0; i < r->n_forwarders; i++) {
        if (w->nodes[i].reached && !w->nodes[i].passes) {
            r->targets[r->n_targets++] = r->forwarders[i];
        }
    }
    *out = r;
    return OK;
}

enum err screen_forwards(const struct screen *s, struct arena *arena, const Pb__ReadResolveResult **io)
{
    const size_t n = (*io)->n_forwarders;
    if (n == 0) {
        return OK;
    }
    struct forward_walk w = {.answer = *io, .arena = arena};
    w.nodes = arena_calloc(arena, n, sizeof(*w.nodes));
    w.stopped = arena_calloc(arena, n, sizeof(*w.stopped));
    TRY_ALLOC(w.nodes);
    TRY_ALLOC(w.stopped);
    for (size_t i = 0; i < n; i++) {
        TRY(walk_link(&w, i));
    }
    if (s->stops_leaving) {
        walk_stop_leaving(&w);
    }
    TRY(walk_forwards(&w, s));
    if (!walk_changes_answer(&w)) {
        return OK;
    }
    return walk_answer(&w, io);
}
