/* Leaves one copy for each mailbox and remote address that LMTP recipients in several commit shards lead to.
 *
 * The recipient that keeps the copy answers for it. The other recipients do not depend on that commit, because their
 * retry would duplicate the copies of their remaining members. */
#include "frontend/smtp/envelope/smtp_envelope_internal.h"
#include "proto/mail/queue.h"

#define MERGE_NONE UINT32_MAX

/* For each target and each remote: the index of the one that is delivered in its place, which may be itself. */
struct merge_winners {
    uint32_t *targets, *remotes;
};

static bool merge_confirms(struct smtp_dsn dsn)
{
    return (dsn.notify & QUEUE_NOTIFY_SUCCESS) != 0;
}

/* The member of an alias is preferred. A recipient that names it alone can then share that commit and its result. */
static int merge_target_rank(const struct smtp_target *t)
{
    return 2 * merge_confirms(t->dsn) + t->may_wait;
}

static void merge_target_into(const struct smtp_target *loser, struct smtp_target *winner)
{
    winner->may_wait = winner->may_wait && loser->may_wait;
    winner->several_rcpts |= loser->several_rcpts || !slice_ieq_str(slice_str(loser->address), winner->address);
    if (loser->route < winner->route) { /* The sender may have meant the winner's address to stay blind. */
        winner->route = loser->route;
        winner->fields = loser->fields;
        if (winner->fields.original_to == NULL) {
            winner->fields.original_to = loser->address;
        }
    }
}

static void merge_targets(struct smtp_envelope *e, uint32_t *out_winners)
{
    for (uint32_t i = 0; i < e->n_targets; i++) {
        const struct smtp_target *t = &e->targets[i];
        out_winners[i] = i;
        for (uint32_t k = 0; k < e->n_targets; k++) {
            const struct smtp_target *other = &e->targets[k];
            if (other->account.v != t->account.v || strcmp(other->mailbox, t->mailbox) != 0) {
                continue;
            }
            const int lead = merge_target_rank(other) - merge_target_rank(&e->targets[out_winners[i]]);
            if (lead > 0 || (lead == 0 && k < out_winners[i])) {
                out_winners[i] = k;
            }
        }
    }
    for (uint32_t i = 0; i < e->n_targets; i++) {
        merge_target_into(&e->targets[i], &e->targets[out_winners[i]]);
    }
}

static bool merge_remote_leaves(const struct smtp_envelope *e, const struct smtp_remote *r)
{
    return !e->mails[r->mail].loops && !e->mails[r->mail].list;
}

/* A remote that is not private is preferred, because the sender must hear of its failure. */
static int merge_remote_rank(const struct smtp_remote *r)
{
    return 2 * (r->owner.account == 0) + merge_confirms(r->dsn);
}

static void merge_remotes(const struct smtp_envelope *e, uint32_t *out_winners)
{
    for (uint32_t i = 0; i < e->n_remotes; i++) {
        const struct smtp_remote *r = &e->remotes[i];
        out_winners[i] = i;
        for (uint32_t k = 0; k < e->n_remotes && merge_remote_leaves(e, r); k++) {
            const struct smtp_remote *other = &e->remotes[k];
            if (!merge_remote_leaves(e, other) || !slice_ieq_str(slice_str(other->address), r->address)) {
                continue;
            }
            const int lead = merge_remote_rank(other) - merge_remote_rank(&e->remotes[out_winners[i]]);
            if (lead > 0 || (lead == 0 && k < out_winners[i])) {
                out_winners[i] = k;
            }
        }
    }
}

/* Moves the targets that have lost behind the RCPT's own, and replaces each by its winner. */
static void merge_rcpt_targets(struct smtp_rcpt *r, const uint32_t *winners)
{
    const uint32_t all = r->n;
    r->n = 0;
    for (uint32_t i = 0; i < all; i++) {
        const uint32_t target = r->targets[i];
        if (winners[target] != target) {
            r->targets[i] = winners[target];
            continue;
        }
        r->targets[i] = r->targets[r->n];
        r->targets[r->n] = target;
        if (r->reaches != NULL) {
            const struct smtp_reach reach = r->reaches[i];
            r->reaches[i] = r->reaches[r->n];
            r->reaches[r->n] = reach;
        }
        r->n++;
    }
    r->n_merged = all - r->n;
}

/* Removes the remotes that have lost. Returns the winner of the last one removed, or MERGE_NONE. */
static uint32_t merge_rcpt_remotes(struct smtp_rcpt *r, const uint32_t *winners)
{
    uint32_t winner = MERGE_NONE;
    uint32_t left = 0;
    for (uint32_t i = 0; i < r->n_remotes; i++) {
        if (winners[r->remotes[i]] == r->remotes[i]) {
            r->remotes[left++] = r->remotes[i];
        } else {
            winner = winners[r->remotes[i]];
        }
    }
    r->n_remotes = left;
    return winner;
}

/* A recipient that has nothing left to deliver shares the commit of one of the copies that it has lost. */
static void merge_rcpt(const struct smtp_envelope *e, struct merge_winners winners, struct smtp_rcpt *r)
{
    merge_rcpt_targets(r, winners.targets);
    const uint32_t remote = merge_rcpt_remotes(r, winners.remotes);
    if (!smtp_envelope_loops(e, r)) {
        return;
    }
    if (r->n_merged > 0) {
        r->n_merged--;
        r->commit_shard = e->targets[r->targets[r->n++]].commit_shard;
    } else if (remote != MERGE_NONE) {
        r->remotes[r->n_remotes++] = remote;
        r->commit_shard = e->mails[e->remotes[remote].mail].commit_shard;
    }
}

enum err smtp_envelope_merge(struct smtp_envelope *e)
{
    if (e->n_commit_shards < 2) {
        return OK;
    }
    uint32_t *all = arena_calloc(e->arena, e->n_targets + e->n_remotes + 1, sizeof(*all));
    TRY_ALLOC(all);
    const struct merge_winners winners = {all, all + e->n_targets};
    merge_targets(e, winners.targets);
    merge_remotes(e, winners.remotes);
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        merge_rcpt(e, winners, &e->rcpts[i]);
    }
    return smtp_envelope_prune(e);
}
