/* Gives one commit shard to the LMTP recipients that lead to the same mailbox or remote address. Duplicates are found
 * only within a commit. And if such recipients could fail separately, the client's retry of one would send a second
 * copy to the members that it shares with the others. */
#include "frontend/smtp/envelope/smtp_envelope_internal.h"

static uint32_t join_find_account(const struct smtp_envelope *e, uint64_t account)
{
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (e->targets[i].account.v == account) {
            return e->targets[i].commit_shard;
        }
    }
    return SMTP_NO_COMMIT_SHARD;
}

static bool join_includes(uint32_t commit_shard, uint32_t from, uint32_t to)
{
    return commit_shard == from || commit_shard == to;
}

/* Whether the targets and mails of both commit shards fit into the entry of `to`, as smtp_envelope_add counts them. */
static bool join_fits(const struct smtp_envelope *e, uint32_t from, uint32_t to)
{
    const struct shard_id home = e->commit_shards[to].shard;
    uint32_t rows = e->n_reserved;
    for (uint32_t i = 0; i < e->n_targets; i++) {
        const struct smtp_target *t = &e->targets[i];
        if (!t->first || !join_includes(t->commit_shard, from, to)) {
            continue;
        }
        const uint32_t in_to = smtp_envelope_count_shard(e, to, t->shard);
        const uint32_t in_both = in_to + smtp_envelope_count_shard(e, from, t->shard);
        if (in_both > SMTP_COMMIT_SHARD_TARGETS_MAX) {
            return false;
        }
        if (t->commit_shard == to || in_to == 0) { /* Each shard is counted once. */
            rows += t->shard.v == home.v ? in_both : 1;
        }
    }
    for (uint32_t i = 0; i < e->n_mails; i++) {
        rows += join_includes(e->mails[i].commit_shard, from, to) && e->mails[i].shard.v != home.v;
    }
    return rows <= SMTP_COMMIT_SHARD_TARGETS_MAX;
}

static void join_relabel(uint32_t *io_commit_shard, uint32_t from, uint32_t to)
{
    if (*io_commit_shard == from) {
        *io_commit_shard = to;
    }
}

/* Leaves `from` empty. Later recipients may use it again. */
static void join_move(struct smtp_envelope *e, uint32_t from, uint32_t to)
{
    for (struct smtp_target *t = e->targets; t < e->targets + e->n_targets; t++) {
        if (t->commit_shard == from) {
            t->first = smtp_envelope_count_shard(e, to, t->shard) == 0;
            t->commit_shard = to;
        }
    }
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        join_relabel(&e->rcpts[i].commit_shard, from, to);
    }
    for (uint32_t i = 0; i < e->n_mails; i++) {
        join_relabel(&e->mails[i].commit_shard, from, to);
    }
    for (uint32_t i = 0; i < e->n_answering; i++) {
        join_relabel(&e->answering[i].commit_shard, from, to);
    }
    e->commit_shards[to].queues |= e->commit_shards[from].queues;
}

enum err smtp_envelope_join(struct smtp_envelope *e, const Pb__ReadResolveResult *to, uint32_t *out)
{
    uint32_t joined = SMTP_NO_COMMIT_SHARD;
    for (size_t i = 0; i < to->n_targets && e->per_rcpt && e->n_rcpts > 0; i++) {
        const Pb__ResolvedTarget *t = to->targets[i];
        const uint32_t found =
            t->account != 0 ? join_find_account(e, t->account) : smtp_envelope_find_remote(e, t->remote_address);
        if (found == SMTP_NO_COMMIT_SHARD || found == joined) {
            continue;
        }
        if (joined == SMTP_NO_COMMIT_SHARD) {
            joined = found;
        } else if (join_fits(e, found, joined)) {
            join_move(e, found, joined);
        } else {
            return ERR_LIMIT;
        }
    }
    *out = joined;
    return OK;
}
