#include "storage/driver/handoff_driver.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/mailbox/moving.h"

/* Protobuf merges messages that are packed one after the other. A handoff that is not older has no dedupe record, so it
 * needs its receipt even if this node has not heard of the level yet: the proposal is refused until it has. */
enum err handoff_driver_attempt_add(const struct store *source, struct shard_id from, const struct handoff_due *due,
                                    uint8_t level, struct buf *op)
{
    Pb__HandoffAttempt attempt = handoff_due_attempt(from, due);
    Pb__OpDeliver deliver = PB__OP_DELIVER__INIT;
    Pb__OpSend send = PB__OP_SEND__INIT;
    if (due->older && level < LEVEL_HANDOFF_RECEIPTS) {
        return OK;
    }
    TRY(handoff_last_end_get(source, &attempt.last_end));
    deliver.attempt = &attempt;
    send.attempt = &attempt;
    return pb_pack(due->method == METHOD_SEND ? &send.base : &deliver.base, op);
}

enum err handoff_driver_done(const struct handoff_due *due, enum err status, struct slice result, struct buf *out)
{
    Pb__OpHandoffDone done = PB__OP_HANDOFF_DONE__INIT;
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    done.index = due->index;
    done.shard = due->slot;
    TRY(pb_unpack(method_info(due->method)->reply, status == OK ? result : slice_str(""), &arena, &m));
    if (due->method == METHOD_SEND) { /* its target has made the notices */
        done.taken_at = ((const Pb__OpSendResult *)m)->taken_at;
        return pb_pack(&done.base, out);
    }
    const Pb__OpDeliverResult *answer = (const Pb__OpDeliverResult *)m;
    done.taken_at = answer->taken_at;
    done.statuses = arena_calloc(&arena, due->recipients + 1, sizeof(*done.statuses));
    TRY_ALLOC(done.statuses);
    for (size_t i = 0; i < due->recipients; i++) {
        done.statuses[i] = i < answer->n_recipients ? answer->recipients[i]->err : (uint32_t)status;
        if (done.statuses[i] != OK) {
            done.n_statuses = due->recipients;
        }
    }
    return pb_pack(&done.base, out);
}

/* ERR_UNSUPPORTED: the target's leader has not heard yet of the level at which the mail was accepted. ERR_CORRUPT: the
 * damage may be repaired, also from a backup. ERR_EXPIRED: the two leaders' clocks differ, or the request was long on
 * its way. */
bool handoff_driver_is_temporary(enum err e)
{
    return e == ERR_CORRUPT || e == ERR_NOMEM || e == ERR_NOT_LEADER || e == ERR_UNAVAILABLE || e == ERR_TIMEOUT ||
           e == ERR_FULL || e == ERR_IO || e == ERR_OVERLOAD || e == ERR_SHUTDOWN || e == ERR_CLOSED ||
           e == ERR_UNSUPPORTED || e == ERR_EXPIRED || e == ERR_TLS || e == ERR_PROTOCOL;
}

/* A full mailbox may be emptied: the handoff is tried for a day, as a queue would. It waits longer while the
 * cluster could not tell anybody of its failure. */
bool handoff_driver_room_may_come(const struct handoff_due *due, uint64_t now_ms, uint8_t level)
{
    return now_ms < due->entry_ms + HANDOFF_ROOM_WAIT_MS || (due->method == METHOD_DELIVER && level < LEVEL_NOTICES);
}

bool handoff_driver_may_retry(const struct handoff_due *due, enum err status, uint64_t now_ms, uint8_t level)
{
    if (due->method == METHOD_SEND) {
        return status != OK;
    }
    return handoff_driver_is_temporary(status) ||
           (status == ERR_QUOTA && handoff_driver_room_may_come(due, now_ms, level));
}

/* The clock may also have been set back. */
static uint64_t age_ms(const struct handoff_due *due, uint64_t now_ms)
{
    return u64_max(now_ms, due->entry_ms) - u64_min(now_ms, due->entry_ms);
}

bool handoff_driver_may_lack_record(const struct handoff_due *due, uint64_t now_ms)
{
    return due->older && age_ms(due, now_ms) > DEDUPE_BUCKET_MS;
}

/* Below the level all handoffs are older ones, so fresh ones are not looked at. A postponed one does not say its age.
 */
bool handoff_driver_may_lack_forwarding(const struct handoff_due *due, uint64_t now_ms, uint8_t level)
{
    if (due->restored) {
        return true;
    }
    return due->older && (level >= LEVEL_HANDOFF_RECEIPTS || due->postponed || age_ms(due, now_ms) > MOVED_KEEP_MS / 2);
}
