#include "storage/method/directory_replica.h"

#include "proto/rpc/method.h"
#include "replication/replica_read.h"
#include "storage/apply/context/entry.h"

bool directory_replica_asked(const struct rpc_head *h)
{
    return h->shard.v == 0 && h->hint != 0 && storage_method_by_replica(h->method);
}

/* A replica hears that an entry is committed only with the next message. So the writes that a busy cluster makes all
 * the time must not count, or no replica would ever answer. Counts, tokens and histories change no answer, and after a
 * move the account's old shard names the new one. */
static bool changes_answers(struct slice command)
{
    struct entry_head head;
    struct slice op;
    return entry_decode(command, &head, &op) != OK || !method_has(head.method, METHOD_TRAIT_KEEPS_ANSWERS);
}

enum err directory_replica_begin(struct volume *v, uint64_t index, struct read_context *rc)
{
    const struct replica_read read = {.index = index, .matters = changes_answers};
    rc->unconfirmed = true;
    return replica_read_begin(v, &read, &rc->txn, rc->prefix);
}
