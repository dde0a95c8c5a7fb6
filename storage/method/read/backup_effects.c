/* ReadBackupEffects: the log entries that depend on other shards, for the plan of an incremental backup. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/backup_read.pb-c.h"
#include "storage/apply/backup_entries.h"
#include "storage/method/log_entries.h"
#include "storage/method/node_info.h"

/* These limit the work for one reply. The bodies count too, so that the caller can end a large log in between. */
#define SCAN_ENTRIES_MAX 2048
#define SCAN_BYTES_MAX ((uint64_t)32 << 20)

struct effects_scan {
    struct read_context *rc;
    struct buf scratch;
    Pb__ReadBackupEffectsResult answer;
};

static void effects_scan_fini(struct effects_scan *s)
{
    buf_fini(&s->scratch);
}

static enum err effect_append(struct effects_scan *s, const struct backup_dependency *found)
{
    Pb__LogEffect *effect = arena_calloc(s->rc->arena, 1, sizeof(*effect));
    TRY_ALLOC(effect);
    pb__log_effect__init(effect);
    effect->index = s->answer.index;
    effect->entry_ms = found->entry_ms;
    effect->cause_shard = found->cause.shard;
    effect->cause_index = found->cause.index;
    effect->deletes = found->deletes;
    s->answer.effects[s->answer.n_effects++] = effect;
    return OK;
}

static enum err next_entry_scan(struct effects_scan *s)
{
    struct repl_entry entry = {.body = {NULL, 0}};
    struct backup_dependency found;
    TRY(store_required(saved_entry_peek(s->rc->txn, s->rc->prefix, ++s->answer.index, &entry.head, &s->scratch)));
    TRY(backup_entry_dependency(&entry, &found));
    s->answer.term = entry.head.term;
    s->answer.bytes += SAVED_ENTRY_HEAD_BYTES + entry.head.data.n + entry.head.body_bytes;
    if (found.entry_ms != 0) {
        s->answer.entry_ms = found.entry_ms;
    }
    if (!found.exists) {
        return OK;
    }
    return effect_append(s, &found);
}

static enum err before_time_read(struct effects_scan *s, const struct saved_span *span)
{
    struct repl_entry entry = {.body = {NULL, 0}};
    struct entry_head head;
    struct slice op;
    if (s->answer.index < span->first) {
        return OK;
    }
    const enum err e = saved_entry_peek(s->rc->txn, s->rc->prefix, s->answer.index, &entry.head, &s->scratch);
    if (e == ERR_CORRUPT) { /* The backup has this entry already, so its damage must not cause a gap. */
        return OK;
    }
    TRY(store_required(e));
    if (backup_entry_command(&entry, &head, &op)) {
        s->answer.before_ms = head.entry_ms;
    }
    return OK;
}

static enum err backup_effects_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                   struct buf *attach)
{
    const Pb__ReadBackupEffects *req = (const Pb__ReadBackupEffects *)(const void *)request;
    SCOPED(effects_scan_fini) struct effects_scan s = {.rc = rc, .answer = PB__READ_BACKUP_EFFECTS_RESULT__INIT};
    struct saved_span span;
    struct node_facts facts = {0};
    (void)attach;
    buf_init(&s.scratch, REPL_ENTRY_BYTES_MAX);
    TRY(saved_span_get(rc->txn, rc->prefix, &span));
    TRY(log_entries_check(rc, &span, req->index, req->term_before));
    s.answer.index = req->index - 1;
    s.answer.term = req->term_before;
    s.answer.effects = arena_calloc(rc->arena, SCAN_ENTRIES_MAX, sizeof(Pb__LogEffect *));
    TRY_ALLOC(s.answer.effects);
    TRY(before_time_read(&s, &span));
    const uint64_t last = u64_min(req->last != 0 ? req->last : UINT64_MAX, span.last);
    for (int n = 0; n < SCAN_ENTRIES_MAX && s.answer.index < last && s.answer.bytes < SCAN_BYTES_MAX; n++) {
        TRY(next_entry_scan(&s));
    }
    if (rc->node != NULL) {
        rc->node->facts(rc->node->ctx, &facts);
    }
    s.answer.last = span.last;
    s.answer.wall_ms = facts.wall_ms;
    return pb_pack(&s.answer.base, meta);
}

STORAGE_METHOD(backup_effects) = {
    .method = METHOD_BACKUP_EFFECTS,
    .run = backup_effects_run,
};
