#include "frontend/backend/copy.h"

#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/schema/cross_copy.pb-c.h"

#define PAUSE_MS_MAX 100
#define TARGET_CHECK_MS 2000
#define STALL_MS 120000 /* without another email at the target: enough for the largest message */
#define SCRATCH_BYTES_MAX (1024 * 1024)

static ProtobufCBinaryData id_bytes(const struct u128 *id)
{
    return (ProtobufCBinaryData){.len = id == NULL ? 0 : sizeof(id->b), .data = (uint8_t *)(uintptr_t)id};
}

/* The reply is allocated in the arena. */
static enum err account_call(struct backend *b, struct account_ref *a, struct method_call call, struct arena *arena)
{
    SCOPED_REPLY(reply);
    return backend_account_call(b, a, call, slice_make(NULL, 0), arena, &reply);
}

/* For what concerns only a copy that this frontend has begun, and must work after a revocation too. */
static struct account_ref without_actor(const struct account_ref *a)
{
    struct account_ref plain = *a;
    plain.actor = NULL;
    return plain;
}

/* --- within an account --- */

static enum err copy_within(struct backend *b, const struct copy_request *req, struct arena *arena,
                            const Pb__OpCopyResult **out)
{
    Pb__OpCopy op = PB__OP_COPY__INIT;
    op.account = req->from->id.v;
    op.mailbox = req->mailbox.v;
    op.uids = req->uids;
    op.to = (char *)(uintptr_t)req->folder;
    op.copy_id = id_bytes(req->copy_id);
    op.last = req->last;
    op.staged = req->staged;
    op.continues = req->staged && req->continues;
    return account_call(b, req->from, rpc_copy(&op, out), arena);
}

static enum err move_within(struct backend *b, const struct copy_request *req, struct arena *arena,
                            const Pb__OpCopyResult **out)
{
    Pb__OpMove op = PB__OP_MOVE__INIT;
    op.account = req->from->id.v;
    op.mailbox = req->mailbox.v;
    op.uids = req->uids;
    op.to = (char *)(uintptr_t)req->folder;
    return account_call(b, req->from, rpc_move(&op, out), arena);
}

/* --- between accounts --- */

struct cross {
    struct backend *backend;
    const struct copy_request *req;
    struct u128 id;
    struct arena *arena; /* the caller's */
    const Pb__OpCrossCopyEndResult *decision;
};

static enum err cross_open(const struct cross *c)
{
    Pb__OpCrossCopyOpen op = PB__OP_CROSS_COPY_OPEN__INIT;
    op.account = c->req->to->id.v;
    op.id = id_bytes(&c->id);
    op.to = (char *)(uintptr_t)c->req->folder;
    op.copy_id = id_bytes(c->req->copy_id);
    op.continues = c->req->continues;
    op.last = c->req->last;
    op.staged = c->req->staged;
    op.uidnext = c->req->uidnext;
    return account_call(c->backend, c->req->to, rpc_cross_copy_open(&op), c->arena);
}

static enum err cross_start(const struct cross *c)
{
    Pb__OpCrossCopyStart op = PB__OP_CROSS_COPY_START__INIT;
    op.account = c->req->from->id.v;
    op.id = id_bytes(&c->id);
    op.mailbox = c->req->mailbox.v;
    op.uids = c->req->uids;
    op.move = c->req->move;
    op.to_account = c->req->to->id.v;
    op.to_shard = c->req->to->shard.v;
    return account_call(c->backend, c->req->from, rpc_cross_copy_start(&op), c->arena);
}

static enum err cross_read(const struct cross *c, struct account_ref *a, struct arena *arena,
                           const Pb__ReadCrossCopyResult **out)
{
    Pb__ReadCrossCopy read = PB__READ_CROSS_COPY__INIT;
    read.account = a->id.v;
    read.id = id_bytes(&c->id);
    return account_call(c->backend, a, rpc_cross_copy(&read, out), arena);
}

/* The decision, which lies in the caller's arena. The questions that found none leave nothing there. */
static enum err source_check(struct cross *c, struct account_ref *source)
{
    const Pb__ReadCrossCopyResult *r;
    SCOPED_ARENA(scratch, SCRATCH_BYTES_MAX);
    enum err e = cross_read(c, source, &scratch, &r);
    if (e == ERR_NOTFOUND) { /* the account was removed */
        return ERR_STALE;
    }
    if (e != OK || r->decision == NULL) {
        return e;
    }
    TRY(cross_read(c, source, c->arena, &r));
    c->decision = r->decision;
    return OK;
}

/* The source cannot finish without the target, and would be asked for ever. */
static enum err target_check(const struct cross *c, uint32_t *io_emails, uint64_t *io_progress_ms)
{
    struct account_ref target = without_actor(c->req->to);
    const Pb__ReadCrossCopyResult *r;
    SCOPED_ARENA(scratch, SCRATCH_BYTES_MAX);
    TRY(cross_read(c, &target, &scratch, &r));
    const uint64_t now_ms = clock_mono_ms(clock_system());
    if (r->emails != *io_emails) {
        *io_emails = r->emails;
        *io_progress_ms = now_ms;
    }
    if (now_ms - *io_progress_ms > STALL_MS) {
        return ERR_UNAVAILABLE;
    }
    return OK;
}

/* The pauses are a quarter of the time so far, so that they add no more than that. */
static enum err cross_wait(struct cross *c)
{
    struct account_ref source = without_actor(c->req->from);
    const uint64_t began_ms = clock_mono_ms(clock_system());
    uint64_t checked_ms = began_ms;
    uint64_t progress_ms = began_ms;
    uint32_t emails = 0;
    while (c->decision == NULL) {
        const uint64_t now_ms = clock_mono_ms(clock_system());
        if (now_ms - checked_ms >= TARGET_CHECK_MS) {
            TRY(target_check(c, &emails, &progress_ms));
            checked_ms = clock_mono_ms(clock_system());
        }
        backend_pause(u64_min(1 + (now_ms - began_ms) / 4, PAUSE_MS_MAX));
        TRY(source_check(c, &source));
    }
    return OK;
}

/* Makes sure that a NO stays true. A COPY that the target has committed already has succeeded; a MOVE is not over
 * before the source has finished it. why: the failure, which is returned otherwise. */
static enum err cross_cancel(struct cross *c, enum err why)
{
    struct account_ref target = without_actor(c->req->to);
    Pb__OpCrossCopyEnd op = PB__OP_CROSS_COPY_END__INIT;
    op.account = target.id.v;
    op.id = id_bytes(&c->id);
    op.how = PB__OP_CROSS_COPY_END__HOW__CANCEL;
    op.refusal = why;
    const Pb__OpCrossCopyEndResult *result = NULL;
    const struct backend_request call = {.shard = target.shard,
                                         .account = target.id,
                                         .call = rpc_cross_copy_end(&op, &result),
                                         .timeout_ms = 2 * TARGET_CHECK_MS};
    SCOPED_REPLY(answer);
    if (backend_call(c->backend, &call, c->arena, &answer) != OK || c->req->move) {
        return why;
    }
    c->decision = result;
    if (c->decision->copied == NULL) {
        return why;
    }
    return OK;
}

static enum err cross_start_and_wait(struct cross *c)
{
    TRY(cross_start(c));
    return cross_wait(c);
}

static enum err copy_between(struct backend *b, const struct copy_request *req, struct arena *arena,
                             const Pb__OpCopyResult **out)
{
    struct cross c = {.backend = b, .req = req, .id = rng_u128(rng_system()), .arena = arena};
    TRY(cross_open(&c));
    enum err e = cross_start_and_wait(&c);
    if (e != OK) {
        TRY(cross_cancel(&c, e));
    }
    TRY(err_from_wire(c.decision->refusal));
    if (c.decision->copied == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = c.decision->copied;
    return OK;
}

/* --- either --- */

enum err copy_call(struct backend *b, const struct copy_request *req, struct arena *arena, const Pb__OpCopyResult **out)
{
    if (req->from->id.v != req->to->id.v) {
        return copy_between(b, req, arena, out);
    }
    if (req->move) {
        return move_within(b, req, arena, out);
    }
    return copy_within(b, req, arena, out);
}

/* --- the end of a staged COPY --- */

static Pb__OpCopyEnd copy_end_of(const struct copy_request *req)
{
    Pb__OpCopyEnd op = PB__OP_COPY_END__INIT;
    op.account = req->to->id.v;
    op.copy_id = id_bytes(req->copy_id);
    return op;
}

enum err copy_commit_call(struct backend *b, const struct copy_request *req, struct arena *arena,
                          const Pb__OpCopyResult **out)
{
    Pb__OpCopyEnd op = copy_end_of(req);
    op.to = (char *)(uintptr_t)req->folder;
    return account_call(b, req->to, rpc_copy_end(&op, out), arena);
}

enum err copy_settle_call(struct backend *b, const struct copy_request *req)
{
    struct account_ref target = without_actor(req->to);
    Pb__OpCopyEnd op = copy_end_of(req);
    op.settle = true;
    for (bool filling = true; filling;) {
        const Pb__OpCopyResult *r;
        SCOPED_ARENA(scratch, SCRATCH_BYTES_MAX);
        TRY(account_call(b, &target, rpc_copy_end(&op, &r), &scratch));
        filling = r->filling;
    }
    return OK;
}
