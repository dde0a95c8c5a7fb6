/* The journal copies that come with an OpDeliver, an OpSend or an outcome. They are queued by the entry that accepts
 * the message, and share its body. */
#pragma once

#include "proto/mail/queue.h"
#include "storage/apply/delivery/delivery.h"

static inline bool journal_is_copy(const Pb__QueueMail *mail)
{
    return (mail->message->flags & QUEUE_FLAG_JOURNAL) != 0 && mail->message->journal != NULL;
}

/* Unpacks and checks OpDeliver.journal into the arena. ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err journal_copies_unpack(struct arena *arena, const Pb__OpDeliver *req, const Pb__JournalCopies **out);
/* Queues the copies under account 0. No queue_work may be open. */
MUST_CHECK enum err journal_copies_enqueue(struct op_context *ox, struct op_mail *mail,
                                           const Pb__JournalCopies *copies);
