/* ReadBackupLog: committed entries with their bodies, for incremental backups. */
#include "proto/schema/backup_read.pb-c.h"
#include "storage/method/log_entries.h"
#include "storage/method/node_info.h"

static enum err backup_log_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                               struct buf *attach)
{
    const Pb__ReadBackupLog *req = (const Pb__ReadBackupLog *)(const void *)request;
    Pb__ReadBackupLogResult answer = PB__READ_BACKUP_LOG_RESULT__INIT;
    struct log_position position = {req->index, req->offset};
    struct saved_span span;
    struct node_facts facts = {0};
    TRY(saved_span_get(rc->txn, rc->prefix, &span));
    if (!req->end_only) {
        TRY(log_entries_attach(rc, &span, req->term_before, &position, attach));
    }
    if (rc->node != NULL) {
        rc->node->facts(rc->node->ctx, &facts);
    }
    answer.next_index = position.index;
    answer.next_offset = position.offset;
    answer.last = span.last;
    answer.last_term = span.last_term;
    answer.wall_ms = facts.wall_ms;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(backup_log) = {
    .method = METHOD_BACKUP_LOG,
    .run = backup_log_run,
};
