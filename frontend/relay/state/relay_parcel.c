#include "frontend/relay/state/relay_parcel.h"

#include "frontend/backend/backend_node.h"
#include "frontend/backend/body_step.h"
#include "frontend/relay/state/relay_metrics.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define PARCEL_ARENA_BYTES (512u << 10)
#define PARCEL_BYTES_USUAL (2 * QUEUE_SMALL_BODY_BYTES) /* assumed of one that has not arrived */
#define BYTES_MAX (32u << 20)                           /* of all parcels, plus one parcel for each connection */
#define PARCELS_MAX 3072                                /* likewise */
#define CHUNK_BYTES (64u << 10)
#define CHUNK_MS 10000
#define CHUNK_ARENA_BYTES 4096

/* --- memory --- */

static void count_bytes(struct relay_parcel *p, size_t bytes)
{
    p->relay->parcel_bytes = p->relay->parcel_bytes - p->bytes + bytes;
    p->bytes = bytes;
}

void relay_parcel_count_memory(struct relay_parcel *p)
{
    count_bytes(p, sizeof(*p) + p->arena.used_bytes);
}

uint32_t relay_parcels_credit(const struct relay *r)
{
    uint64_t by_number = u64_minus(PARCELS_MAX + r->n_connections, r->n_parcels);
    uint64_t by_bytes =
        u64_minus(BYTES_MAX / PARCEL_BYTES_USUAL + r->n_connections, r->parcel_bytes / PARCEL_BYTES_USUAL);
    return (uint32_t)u64_min(u64_min(by_number, by_bytes), QUEUE_BATCH_MAX);
}

/* A parcel that pointed into its batch would keep all of it in memory for as long as the slowest server takes. */
static enum err copy_work(struct relay_parcel *p, const Pb__QueueWork *work)
{
    ProtobufCMessage *copy;
    Pb__QueueWork without_body = *work;
    without_body.body.len = 0;
    TRY(backend_message_copy(&without_body.base, &p->arena, &copy));
    size_t n = work->parcel->n_rcpts;
    p->work = (Pb__QueueWork *)copy;
    p->statuses = (struct relay_statuses){.arena = &p->arena, .n = n};
    p->statuses.rcpts = arena_calloc(&p->arena, n, sizeof(*p->statuses.rcpts));
    p->outcomes = arena_calloc(&p->arena, n, sizeof(*p->outcomes));
    p->outcome_rcpts = arena_calloc(&p->arena, n, sizeof(*p->outcome_rcpts));
    p->result.outcomes = arena_calloc(&p->arena, n, sizeof(Pb__QueueOutcome *));
    p->result.ref = p->work->ref;
    p->work->body = (ProtobufCBinaryData){work->body.len, arena_dup(&p->arena, work->body.data, work->body.len)};
    if (p->statuses.rcpts == NULL || p->outcomes == NULL || p->outcome_rcpts == NULL || p->result.outcomes == NULL ||
        p->work->body.data == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err relay_parcel_new(struct relay *r, const Pb__QueueWork *work, uint64_t asked_ms, struct relay_parcel **out)
{
    struct relay_parcel *p = mem_alloc(sizeof(*p));
    TRY_ALLOC(p);
    *p = (struct relay_parcel){.relay = r, .result = PB__QUEUE_RESULT__INIT};
    p->lease = queue_lease_begin(asked_ms, work->age_ms, queue_lease_length_ms(work->parcel->site, r->config.lease_ms));
    arena_init(&p->arena, PARCEL_ARENA_BYTES);
    list_push_back(&r->parcels, &p->of_relay);
    r->n_parcels++;
    relay_metrics_count_parcels(1);
    enum err e = copy_work(p, work);
    if (e != OK) {
        relay_parcel_free(p);
        return e;
    }
    *out = p;
    return OK;
}

void relay_parcel_free(struct relay_parcel *p)
{
    count_bytes(p, 0);
    if (p->sender != NULL) {
        relay_sender_remove_parcel(&p->relay->senders, p->sender);
    }
    list_remove(&p->of_relay);
    p->relay->n_parcels--;
    relay_metrics_count_parcels(-1);
    arena_fini(&p->arena);
    mem_free(p);
}

void relay_parcel_note_doubt(struct relay_parcel *p)
{
    if (!p->in_doubt) {
        p->in_doubt = true;
        relay_lock_doubt_begin(&p->relay->lock, p->work->ref->account);
    }
}

/* --- queues --- */

void relay_parcel_await_share(struct relay_parcel *p)
{
    p->waits_since_ms = relay_mono_ms(p->relay);
    p->awaits_share = true;
}

void relay_parcel_leave_backlogs(struct relay_parcel *p)
{
    if (p->queued_site != NULL) {
        relay_site_backlog_remove(p->queued_site);
        p->queued_site = NULL;
    }
    if (p->rerouted_site != NULL) {
        p->rerouted_site->rerouted--;
        relay_site_backlog_remove(p->rerouted_site);
        p->rerouted_site = NULL;
    }
}

void relay_parcel_dequeue(struct relay_parcel *p)
{
    list_remove(&p->node);
    p->waits_since_ms = 0;
    p->awaits_share = false;
    relay_parcel_leave_backlogs(p);
}

/* --- the message --- */

struct relay_message relay_parcel_message(const struct relay_parcel *p)
{
    const Pb__QueueWork *work = p->work;
    struct relay_message m = {.info = work->message,
                              .rcpts = work->parcel->rcpts,
                              .n_rcpts = work->parcel->n_rcpts,
                              .body_bytes = (uint32_t)u64_minus(work->size, work->message->skip),
                              .body = slice_str("")};
    if (work->body.len == work->size) {
        m.body = slice_sub(slice_make(work->body.data, work->body.len), work->message->skip, work->size);
    }
    return m;
}

enum err relay_parcel_read_body(const struct relay_parcel *p, uint32_t *io_offset, relay_write_fn write, void *to)
{
    const Pb__QueueWork *work = p->work;
    SCOPED_ARENA(arena, CHUNK_ARENA_BYTES);
    SCOPED_REPLY(reply);
    Pb__ReadQueueBody read = PB__READ_QUEUE_BODY__INIT;
    read.account = work->ref->account;
    read.email = work->ref->email;
    read.offset = work->message->skip + *io_offset;
    read.length = body_step(read.offset, work->size - read.offset, CHUNK_BYTES);
    struct backend_request request = {
        .shard = {work->shard}, .account = {read.account}, .call = rpc_queue_body(&read, NULL), .timeout_ms = CHUNK_MS};
    TRY(backend_call(p->relay->config.backend, &request, &arena, &reply));
    if (reply.attach.n == 0 || reply.attach.n > read.length) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *io_offset += (uint32_t)reply.attach.n;
    return write(to, reply.attach);
}
