/* ReadBackupFollowerLog: committed entries from any replica, for a backup that cannot get them from the leader. */
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/schema/backup_read.pb-c.h"
#include "storage/method/log_entries.h"

static enum err backup_follower_log_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                        struct buf *attach)
{
    const Pb__ReadBackupFollowerLog *req = (const Pb__ReadBackupFollowerLog *)(const void *)request;
    Pb__ReadBackupFollowerLogResult answer = PB__READ_BACKUP_FOLLOWER_LOG_RESULT__INIT;
    struct log_position position = {req->index, req->offset};
    struct saved_span span;
    TRY(saved_span_get(rc->txn, rc->prefix, &span));
    if (planted(PLANT_FOLLOWER_UNAPPLIED)) {
        SCOPED_BUF(entry, SAVED_ENTRY_BYTES_MAX);
        span.last += saved_entry_read(rc->txn, rc->prefix, span.last + 1, &entry) == OK;
    }
    TRY(log_entries_attach(rc, &span, req->term_before, &position, attach));
    answer.next_index = position.index;
    answer.next_offset = position.offset;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(backup_follower_log) = {
    .method = METHOD_BACKUP_FOLLOWER_LOG,
    .local = true,
    .run = backup_follower_log_run,
};
