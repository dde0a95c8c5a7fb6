#include "storage/method/queue_senders.h"

#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/secret.h"
#include "storage/queue/queue_scope.h"

enum err queue_senders_match(const struct store *s, const Pb__QueueScope *senders, struct account_id sender,
                             const Pb__QueueMessage *message, struct arena *arena, bool *out)
{
    struct secret secret = {.name = slice_str("")};
    const char *name = message->originator;
    if (senders == NULL || (message->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REMOTE)) != 0) {
        *out = senders == NULL;
        return OK;
    }
    if (sender.v != 0) {
        TRY(store_optional(secret_get(s, sender, &secret)));
    }
    if (mail_address_has_at(secret.name)) {
        name = arena_slice_str(arena, secret.name);
        TRY_ALLOC(name);
    }
    *out = queue_scope_has_address(senders, name, UINT64_MAX);
    return OK;
}
