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
    return method == METHOD_AUDIT_ADD && ((const Pb__OpAuditAdd *)(const void *)m)->n_lines == 0;
}

bool api_may_call(unsigned method, struct slice request)
{
    return method_allows(method, METHOD_CALLER_API) ||
           (method_allows(method, METHOD_CALLER_API_SOME) && api_may_ask(method, request));
}
