/* ReadBackupHold: this node keeps its logs for a backup. Nothing that is replicated changes, so it is no write. */
#include "proto/schema/backup_read.pb-c.h"
#include "storage/method/node_info.h"
#include "storage/method/read.h"

static enum err backup_hold_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                struct buf *attach)
{
    const Pb__ReadBackupHold *req = (const Pb__ReadBackupHold *)(const void *)request;
    Pb__ReadBackupHoldResult answer = PB__READ_BACKUP_HOLD_RESULT__INIT;
    struct node_facts facts = {0};
    (void)attach;
    if (rc->node == NULL || rc->node->logs_pin == NULL) {
        return ERR_UNSUPPORTED;
    }
    TRY(rc->node->logs_pin(rc->node->ctx, req->run, req->pin_ms));
    rc->node->facts(rc->node->ctx, &facts);
    answer.short_of_space = facts.logs_cut;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(backup_hold) = {
    .method = METHOD_BACKUP_HOLD,
    .local = true,
    .run = backup_hold_run,
};
