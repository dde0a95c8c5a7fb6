/* Turns the collected journal copies of a message into rows of the queue. No function makes a call. All fail only with
 * ERR_NOMEM or ERR_LIMIT. */
#pragma once

#include "frontend/mail/journals.h"
#include "proto/schema/queue.pb-c.h"

/* The message that is copied. */
struct journal_message {
    const char *id;
    uint32_t skip;             /* As QueueMessage.skip. */
    uint32_t flags;            /* The message's own QUEUE_FLAG_*. */
    uint64_t unproven_authors; /* As in forgery.h. */
    struct slice signatures;   /* As submit_content.signatures. */
    const char *replying_user; /* Set if the message is this user's automatic reply, and a relay must sign it. */
    bool has_message_id;       /* If this is false, the copies get a Message-ID. */
};

/* Returns true if the header's first Message-ID field is not empty. */
bool journal_header_has_id(struct slice header);

/* Returns a row for each copy that is due and has not been committed, allocated in the arena. */
MUST_CHECK enum err journal_rows_build(struct journals *j, struct journal_message m, struct arena *arena,
                                       Pb__JournalCopies *out);
/* Returns the same rows as the value of OpDeliver.journal, which is empty if there is none. */
MUST_CHECK enum err journal_rows_pack(struct journals *j, struct journal_message m, struct arena *arena,
                                      ProtobufCBinaryData *out);
/* Records that storage has accepted the request with the latest rows. */
void journal_rows_committed(struct journals *j);
