#include "storage/method/queue_senders.h"

#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/secret.h"
#include "storage/queue/queue_scope.h"

enum err queue_senders_match(const struct store *s, const Pb__QueueScope *senders, struct account_id sender,
                             Pb__QueueMessage *io_message, struct arena *arena, bool *out)
{
    struct secret secret = {.name = slice_str("")};
    if (senders == NULL || (io_message->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REMOTE)) != 0) {
        *out = senders == NULL;
        return OK;
    }
    if (sender.v != 0) {
        TRY(store_optional(secret_get(s, sender, &secret)));
    }
    if (mail_address_has_at(secret.name)) {
        io_message->originator = arena_slice_str(arena, secret.name);
        TRY_ALLOC(io_message->originator);
    }
    *out = senders->n_domains == 0 || queue_scope_has_address(senders, io_message->originator, UINT64_MAX);
    return OK;
}
