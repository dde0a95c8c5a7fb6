#include "storage/backup/increment/log_scan.h"

#include "proto/base/minmax.h"
#include "storage/backup/take/backup_history.h"
#include "storage/backup/take/backup_output.h"
#include "storage/backup/take/backup_walk.h"

/* --- through ctl, where the leader lacks the entries --- */

static enum err walked_entry_scan(void *ctx, const struct repl_entry *entry, struct slice bytes)
{
    struct log_scan *s = ctx;
    struct backup_dependency dependency;
    TRY(backup_entry_dependency(entry, &dependency));
    s->bytes += bytes.n;
    if (!dependency.exists) {
        return OK;
    }
    return s->found(s->ctx, entry->head.index, &dependency);
}

static enum err walked_history_check(void *ctx)
{
    const struct log_scan *s = ctx;
    if (s->file == NULL || s->file->index != s->index) {
        return OK;
    }
    return backup_history_check_file(s->pull, s->file, backup_follower_log_read);
}

static enum err entries_walk(struct log_scan *s)
{
    struct backup_walk w = {.pull = s->pull,
                            .index = s->index,
                            .term = s->term,
                            .upto = UINT64_MAX,
                            .until = s->until,
                            .ctx = s,
                            .visit = walked_entry_scan,
                            .before_followers = walked_history_check};
    TRY(backup_walk_run(&w));
    s->index = w.index;
    s->term = w.term;
    s->is_complete = w.is_complete;
    s->wall_ms = w.is_complete ? w.wall_ms : 0;
    return OK;
}

/* --- on the leader --- */

/* An entry of another history was made after the file. */
static enum err history_compare(const struct backup_pull *p, const struct backup_entry *file, uint64_t before_ms)
{
    if (before_ms <= file->wall_ms || before_ms == file->last_ms) {
        return OK;
    }
    return backup_history_check_file(p, file, backup_leader_log_read);
}

static enum err page_accept(struct log_scan *s, const Pb__ReadBackupEffectsResult *page, uint64_t last)
{
    if (page->index < s->index || page->index > last || (page->index == s->index && s->index < last)) {
        return backup_pull_explain(s->pull, "the node has not scanned its log", ERR_HERE(ERR_PROTOCOL));
    }
    for (size_t i = 0; i < page->n_effects; i++) {
        const Pb__LogEffect *effect = page->effects[i];
        const struct backup_dependency dependency = {.exists = true,
                                                     .cause = {effect->cause_shard, effect->cause_index},
                                                     .deletes = effect->deletes,
                                                     .entry_ms = effect->entry_ms};
        if (effect->cause_shard > SHARDS_MAX || effect->index <= s->index || effect->index > page->index) {
            return backup_pull_explain(s->pull, "the node sent an invalid log position", ERR_HERE(ERR_PROTOCOL));
        }
        TRY(s->found(s->ctx, effect->index, &dependency));
    }
    s->index = page->index;
    s->term = page->term;
    s->bytes += page->bytes;
    s->wall_ms = u64_max(s->wall_ms, u64_minus(page->entry_ms, 1));
    return OK;
}

/* The first reply says where the scan ends, because a busy shard always has more. */
enum err log_scan_run(struct log_scan *s)
{
    const struct backup_pull *p = s->pull;
    Pb__ReadBackupEffects request = PB__READ_BACKUP_EFFECTS__INIT;
    uint64_t end = 0;
    uint64_t end_ms = 0;
    request.last = s->until;
    do {
        const Pb__ReadBackupEffectsResult *page = NULL;
        const bool is_first = end == 0;
        request.index = s->index + 1;
        request.term_before = s->term;
        const enum err e = p->connection->call(p->connection, p->shard, rpc_backup_effects(&request, &page), NULL);
        if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
            return entries_walk(s);
        }
        TRY(e);
        const uint64_t before_ms = page->before_ms;
        if (is_first) {
            end = page->last;
            end_ms = page->wall_ms;
            request.last = s->until != 0 ? u64_min(s->until, end) : end;
        }
        TRY(page_accept(s, page, request.last));
        if (is_first && s->file != NULL) {
            TRY(history_compare(p, s->file, before_ms));
        }
    } while (s->index < request.last && s->bytes < s->bytes_max);
    s->is_complete = s->index == end;
    if (s->is_complete) {
        s->wall_ms = end_ms;
    }
    return OK;
}

enum err log_scan_confirm(const struct backup_pull *p, const struct backup_entry *base)
{
    Pb__ReadBackupEffects request = PB__READ_BACKUP_EFFECTS__INIT;
    const Pb__ReadBackupEffectsResult *reply = NULL;
    request.index = base->index + 1;
    request.term_before = base->term;
    request.last = base->index;
    const enum err e = p->connection->call(p->connection, p->shard, rpc_backup_effects(&request, &reply), NULL);
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        return OK;
    }
    TRY(e);
    return history_compare(p, base, reply->before_ms);
}
