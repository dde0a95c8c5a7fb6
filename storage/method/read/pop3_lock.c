/* ReadPop3Lock: frontends of release 0.5.0 ask for a lock before they open a maildrop. Every request is granted,
 * because POP3 sessions may share a maildrop. */
#include "storage/method/read.h"

#define POP3_LEASE_MS 60000u

static enum err pop3_lock_run(struct read_context *, const ProtobufCMessage *request, struct buf *meta, struct buf *)
{
    const Pb__ReadPop3Lock *req = (const Pb__ReadPop3Lock *)request;
    Pb__ReadPop3LockResult answer = PB__READ_POP3_LOCK_RESULT__INIT;
    answer.token = req->token;
    answer.lease_ms = POP3_LEASE_MS;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(pop3_lock) = {
    .method = METHOD_POP3_LOCK,
    .run = pop3_lock_run,
};
