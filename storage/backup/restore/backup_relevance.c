#include "storage/backup/restore/backup_relevance.h"

#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "proto/schema/archive.pb-c.h"
#include "proto/schema/cross_copy.pb-c.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/queue.pb-c.h"
#include "proto/schema/restore.pb-c.h"
#include "storage/apply/backup_entries.h"
#include "storage/mailbox/pb.h"

#define ARENA_BYTES (256 * REPL_ENTRY_BYTES_MAX)

static bool is_recipient(Pb__Recipient *const *recipients, size_t n, uint64_t account)
{
    for (size_t i = 0; i < n; i++) {
        if (recipients[i]->account == account) {
            return true;
        }
    }
    return false;
}

static enum backup_relevance shared_if(bool concerns)
{
    return concerns ? BACKUP_RELEVANCE_SHARED : BACKUP_RELEVANCE_NONE;
}

/* The receipt or record of a handoff is the shard's own, and comes along. Its reservation may be anybody's. Outcomes
 * activate pending deliveries and queue mail. */
static enum backup_relevance deliver_relevance(const struct entry_head *head, const Pb__OpDeliver *op, uint64_t account)
{
    bool named = head->account.v == account;
    bool staged = op->body != NULL && op->body->staged_index != 0;
    if (!is_recipient(op->recipients, op->n_recipients, account)) {
        return shared_if(named);
    }
    if (op->n_recipients == 1 && !op->outcomes && (named || (head->account.v == 0 && !staged))) {
        return BACKUP_RELEVANCE_OWN;
    }
    return BACKUP_RELEVANCE_SHARED;
}

static enum backup_relevance create_many_relevance(const Pb__OpAccountCreateMany *op, uint64_t account)
{
    for (size_t i = 0; i < op->n_accounts; i++) {
        if (op->accounts[i]->account == account) {
            return BACKUP_RELEVANCE_OWN;
        }
    }
    return BACKUP_RELEVANCE_NONE;
}

/* An operation about one account has a field of this name, whether or not the entry's head names the account too. */
static uint64_t account_field(const ProtobufCMessage *op)
{
    const ProtobufCFieldDescriptor *f = protobuf_c_message_descriptor_get_field_by_name(op->descriptor, "account");
    uint64_t account = 0;
    if (f != NULL && f->type == PROTOBUF_C_TYPE_UINT64 && f->label != PROTOBUF_C_LABEL_REPEATED) {
        memcpy(&account, (const uint8_t *)op + f->offset, sizeof(account));
    }
    return account;
}

static enum backup_relevance op_relevance(const struct entry_head *head, const void *op, uint64_t account)
{
    bool named = head->account.v == account || account_field(op) == account;
    const Pb__OpSend *send = op;
    const Pb__OpCopy *copy = op;
    const Pb__OpCrossCopyOpen *open = op;
    const Pb__OpArchiveEmail *archived = op;
    switch (head->method) {
    case METHOD_DELIVER:
        return deliver_relevance(head, op, account);
    case METHOD_SEND:
        return shared_if(named || is_recipient(send->recipients, send->n_recipients, account));
    case METHOD_ACCOUNT_CREATE_MANY:
        return create_many_relevance(op, account);
    case METHOD_MOVE_START: /* only so many accounts leave at a time */
    case METHOD_QUEUE_CHANGE:
        return shared_if(named);
    case METHOD_RESTORE: /* A promotion works on all accounts in turn. */
        return shared_if(((const Pb__OpRestore *)op)->step != PB__OP_RESTORE__STEP__STATUS);
    case METHOD_SCOPE_REVOKE: /* later writes were refused for these */
    case METHOD_HANDOFF_RELEASE:
        return BACKUP_RELEVANCE_OWN;
    default:
        break;
    }
    if (head->method == METHOD_COPY_END || (head->method == METHOD_COPY && copy->copy_id.len > 0) ||
        (head->method == METHOD_CROSS_COPY_OPEN && open->copy_id.len > 0)) {
        return shared_if(named); /* An OpPurge of the whole shard may end the COPY. */
    }
    if (head->method == METHOD_ARCHIVE_EMAIL && archived->body != NULL && archived->body->staged_index != 0) {
        return shared_if(named); /* its reservation is the shard's */
    }
    if (named) {
        return BACKUP_RELEVANCE_OWN;
    }
    return BACKUP_RELEVANCE_NONE;
}

enum err backup_relevance_of(const struct repl_entry *entry, struct account_id account, enum backup_relevance *out)
{
    struct entry_head head;
    struct slice packed;
    ProtobufCMessage *op;
    *out = BACKUP_RELEVANCE_NONE;
    if (!backup_entry_command(entry, &head, &packed) || !method_is_write(head.method)) {
        return OK;
    }
    SCOPED_ARENA(arena, ARENA_BYTES);
    enum err e = pb_unpack(method_info(head.method)->request, packed, &arena, &op);
    if (e == ERR_INVAL) {
        return OK; /* apply has refused it too */
    }
    TRY(e);
    *out = op_relevance(&head, op, account.v);
    return OK;
}
