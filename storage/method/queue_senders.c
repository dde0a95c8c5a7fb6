#include "storage/method/queue_senders.h"

#include "proto/mail/queue.h"
#include "proto/mail/queue_forward.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/secret.h"
#include "storage/queue/queue_scope.h"

static bool senders_have(const Pb__QueueScope *senders, const char *address)
{
    return address[0] != '\0' && (senders->n_domains == 0 || queue_scope_has_address(senders, address, UINT64_MAX));
}

bool queue_senders_match_forward(const Pb__QueueScope *senders, const Pb__QueueMessage *m)
{
    return senders != NULL && senders->with_forwards &&
           ((queue_message_is_forward(m) && senders_have(senders, m->originator)) ||
            senders_have(senders, queue_message_other_alias(m)) || queue_message_is_forwarded_by(m, senders->tenant));
}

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
