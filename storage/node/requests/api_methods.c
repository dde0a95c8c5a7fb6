#include "storage/node/requests/api_methods.h"

#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/metadata.h"
#include "proto/rpc/method.h"
#include "proto/rpc/transport/frame.h"
#include "proto/schema/archive.pb-c.h"
#include "proto/schema/audit.pb-c.h"
#include "proto/schema/cross_copy.pb-c.h"
#include "proto/schema/damage.pb-c.h"
#include "proto/schema/metadata.pb-c.h"
#include "proto/schema/queue.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/pb.h"

#define REQUEST_ARENA_BYTES (4 * RPC_FRAME_BYTES_MAX)

/* A method that is not here is refused. None of these changes nodes or shards, copies rows, or gives or stores the
 * content of a message. */
static const enum method api_methods[] = {
    /* domains, names, tenants and tokens */
    METHOD_DOMAIN_SET, METHOD_DOMAINS, METHOD_ALIAS_SET, METHOD_DIR_ACCOUNT_ADD, METHOD_DIR_ACCOUNT_ADD_MANY,
    METHOD_DIR_ACCOUNT_REMOVE, METHOD_DIR_ACCOUNT_RENAME, METHOD_DIR_ACCOUNT_RESTORE, METHOD_RESOLVE, METHOD_LOCATE,
    METHOD_DIRECTORY_LIST, METHOD_SETTING_SET, METHOD_SETTINGS, METHOD_TENANT_SET, METHOD_TENANTS, METHOD_QUOTA_RESERVE,
    METHOD_SCOPE_REVOKE, METHOD_DOMAIN_RENAME_SET, METHOD_DOMAIN_PROVE, METHOD_TOKEN_SET, METHOD_TOKENS, METHOD_REPLICA,
    METHOD_ALIAS_STAGE, METHOD_MEMBERS, METHOD_LIST_MEMBERS,
    /* accounts, and signing in */
    METHOD_ACCOUNT_CREATE, METHOD_ACCOUNT_CREATE_MANY, METHOD_ACCOUNT_REMOVE, METHOD_ACCOUNT_DISABLE,
    METHOD_ACCOUNT_RENAME, METHOD_ACCOUNT_RESTORE, METHOD_ACCOUNT, METHOD_ACCOUNTS, METHOD_REMOVED,
    METHOD_CREDENTIALS_SET, METHOD_APP_PASSWORD_SET, METHOD_QUOTA_SET, METHOD_INDEX_SET, METHOD_NAMESPACE_SET,
    METHOD_REMOTE_SET, METHOD_LOGIN, METHOD_SESSION_LIST, METHOD_SESSION_KICK, METHOD_GUARD_COUNT, METHOD_GUARD_RECALL,
    METHOD_GUARD_REMEMBER, METHOD_LAST_LOGIN_SET, METHOD_APP_PASSWORDS_ONLY, METHOD_ACCESS,
    /* scripts, shared folders, and deleted mail by its sender and subject */
    METHOD_SCRIPT_PUT, METHOD_SCRIPT_ACTIVATE, METHOD_SCRIPT_RENAME, METHOD_SCRIPT_DELETE, METHOD_SCRIPT_LIST,
    METHOD_SCRIPT, METHOD_MAILBOXES, METHOD_MAILBOX_CREATE, METHOD_MAILBOX_RENAME, METHOD_MAILBOX_SUBSCRIBE,
    METHOD_RIGHTS_SET, METHOD_RIGHTS, METHOD_SHARE_POINTER_SET, METHOD_SHARE_POINTERS, METHOD_KEPT, METHOD_UNDELETE,
    /* removing a message from many mailboxes, and autoexpunge */
    METHOD_MATCHES, METHOD_EXPUNGE, METHOD_AUTOEXPUNGE, METHOD_AUTOEXPUNGE_PLAN,
    /* a leaver's folders */
    METHOD_DIGESTS, METHOD_CROSS_COPY_OPEN, METHOD_CROSS_COPY,
    /* the queue, traces and reports */
    METHOD_QUEUE_LIST, METHOD_QUEUE_STATUS, METHOD_QUEUE_CHANGE, METHOD_QUEUE_SWITCH, METHOD_QUEUE_RELAYS,
    METHOD_SEND_COUNT, METHOD_SEND_COUNTS, METHOD_TRACE, METHOD_AUDIT, METHOD_TLS_COUNTS, METHOD_DMARC_COUNTS,
    METHOD_USAGE_RECORDS,
    /* webhooks */
    METHOD_WEBHOOK_SET, METHOD_WEBHOOK_SEND, METHOD_WEBHOOK_REPORT, METHOD_WEBHOOKS, METHOD_WEBHOOK_DELIVERIES,
    /* the cluster's state */
    METHOD_MAP, METHOD_STATUS, METHOD_SHARD, METHOD_SHARD_SIZE, METHOD_GROWTH, METHOD_MOVES, METHOD_BALANCE,
    METHOD_INDEX_STATUS, METHOD_HISTORY, METHOD_DAMAGE_NAMES, METHOD_HEALTH, METHOD_PROCESS_REPORT,
    METHOD_ARCHIVE_STATUS};

/* Mail with a link has the null sender, and waits in the shard's own queue. */
static bool is_own_mail(const Pb__OpSend *op)
{
    for (size_t i = 0; i < op->n_mails; i++) {
        const Pb__QueueMail *mail = op->mails[i];
        if (mail->account != 0 || mail->message == NULL || mail->message->reverse_path[0] != '\0') {
            return false;
        }
    }
    return op->n_mails > 0 && op->n_recipients + op->n_handoffs + op->n_settles == 0 && !op->handoff &&
           op->body != NULL && op->body->staged_index == 0;
}

/* `mail expunge` selects old messages by their dates, and adds up their sizes. */
static bool fetches_only_dates_and_sizes(const Pb__ReadFetch *req)
{
    const uint32_t allowed = FETCH_COL_INTERNAL | FETCH_COL_SAVED | FETCH_COL_SIZE;
    return (req->columns & ~allowed) == 0 && req->n_sections == 0;
}

/* The entry names the IMAPSIEVE script of a folder. `user secure` reads and removes it. */
static bool reads_script_entry(const Pb__ReadMetadata *req)
{
    return req->n_names == 1 && req->depth == 0 && strcmp(req->names[0], METADATA_SCRIPT_ENTRY) == 0;
}

static bool removes_script_entry(const Pb__OpMetadataSet *op)
{
    return op->n_changes == 1 && op->changes[0]->remove && strcmp(op->changes[0]->name, METADATA_SCRIPT_ENTRY) == 0;
}

/* It may ask about the scrub and the archive's claim, queue its own mail, and have a line stored for its own command.
 * It may start a cross copy that expunges nothing, and cancel one. */
static bool api_may_ask(unsigned method, struct slice request)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, REQUEST_ARENA_BYTES);
    if (pb_unpack(method_info(method)->request, request, &arena, &m) != OK) {
        return false;
    }
    if (method == METHOD_SEND) {
        return is_own_mail((const Pb__OpSend *)(const void *)m);
    }
    if (method == METHOD_FETCH) {
        return fetches_only_dates_and_sizes((const Pb__ReadFetch *)(const void *)m);
    }
    if (method == METHOD_METADATA) {
        return reads_script_entry((const Pb__ReadMetadata *)(const void *)m);
    }
    if (method == METHOD_METADATA_SET) {
        return removes_script_entry((const Pb__OpMetadataSet *)(const void *)m);
    }
    if (method == METHOD_SCRUB) {
        return ((const Pb__ReadScrub *)(const void *)m)->action == PB__READ_SCRUB__ACTION__STATUS;
    }
    if (method == METHOD_ARCHIVE_ORDER) {
        return ((const Pb__ReadArchiveOrder *)(const void *)m)->kind == PB__READ_ARCHIVE_ORDER__KIND__OWNER;
    }
    if (method == METHOD_CROSS_COPY_START) {
        return !((const Pb__OpCrossCopyStart *)(const void *)m)->move;
    }
    if (method == METHOD_CROSS_COPY_END) {
        return ((const Pb__OpCrossCopyEnd *)(const void *)m)->how == PB__OP_CROSS_COPY_END__HOW__CANCEL;
    }
    return ((const Pb__OpAuditAdd *)(const void *)m)->n_lines == 0;
}

bool api_may_call(unsigned method, struct slice request)
{
    for (size_t i = 0; i < sizeof(api_methods) / sizeof(api_methods[0]); i++) {
        if (api_methods[i] == method) {
            return true;
        }
    }
    return (method == METHOD_SEND || method == METHOD_SCRUB || method == METHOD_ARCHIVE_ORDER ||
            method == METHOD_AUDIT_ADD || method == METHOD_CROSS_COPY_START || method == METHOD_CROSS_COPY_END ||
            method == METHOD_FETCH || method == METHOD_METADATA || method == METHOD_METADATA_SET) &&
           api_may_ask(method, request);
}
