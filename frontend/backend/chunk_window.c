#include "frontend/backend/chunk_window.h"

#include "frontend/backend/packing.h"
#include "frontend/net/fiber.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define WINDOW_CHUNKS_MAX 9 /* 1 MiB */
#define LOOP_CHUNKS_MAX 32
#define ARENA_BYTES 4096

struct window_chunk {
    struct list node;
    struct chunk_window *window;
    struct fiber *fiber; /* while it waits for its turn */
    struct backend_request req;
    Pb__OpStageChunk op;
    uint8_t bytes[];
};

static _Thread_local unsigned loop_chunks;

void chunk_window_init(struct chunk_window *w, struct backend *b)
{
    *w = (struct chunk_window){.backend = b};
    list_init(&w->chunks);
}

static const Pb__OpStageChunk *chunk_op_of(const struct backend_request *req)
{
    return (const Pb__OpStageChunk *)(const void *)req->call.request;
}

static enum err chunk_call(const struct chunk_window *w, const struct backend_request *req)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_REPLY(reply);
    return backend_call(w->backend, req, &arena, &reply);
}

/* All earlier chunks are stored. */
static enum err chunk_call_in_turn(struct chunk_window *w, struct backend_request req)
{
    Pb__OpStageChunk plain = *chunk_op_of(&req);
    const enum err e = chunk_call(w, &req);
    if (e != ERR_UNSUPPORTED || plain.raw_bytes == 0) {
        return e;
    }
    SCOPED_BUF(octets, 2 * BODY_INLINE_MAX);
    TRY(packing_undo(req.attach, &octets));
    w->refuses_packed = true;
    plain.raw_bytes = 0;
    req.call = rpc_stage_chunk(&plain);
    req.attach = buf_slice(&octets);
    return chunk_call(w, &req);
}

static struct window_chunk *oldest_chunk(const struct chunk_window *w)
{
    return LIST_ENTRY(w->chunks.next, struct window_chunk, node);
}

static void window_chunk_end(struct window_chunk *c)
{
    struct chunk_window *w = c->window;
    list_remove(&c->node);
    w->n_chunks--;
    loop_chunks--;
    if (w->n_chunks > 0 && oldest_chunk(w)->fiber != NULL) {
        fiber_wake(oldest_chunk(w)->fiber);
    }
    if (w->waiter != NULL) {
        fiber_wake(w->waiter);
        w->waiter = NULL;
    }
    mem_free(c);
}

static void window_chunk_run(void *arg)
{
    struct window_chunk *c = arg;
    struct chunk_window *w = c->window;
    const enum err e = chunk_call(w, &c->req);
    const bool again = e == ERR_INVAL || e == ERR_UNSUPPORTED;
    w->is_serial = w->is_serial || again;
    while (oldest_chunk(w) != c) {
        c->fiber = fiber_self();
        fiber_park();
    }
    if (w->failed == OK) {
        w->failed = again ? chunk_call_in_turn(w, c->req) : e;
    }
    window_chunk_end(c);
}

/* The new fiber runs when this one parks. */
static enum err window_chunk_start(struct chunk_window *w, const struct backend_request *req)
{
    if (w->is_serial || loop_chunks == LOOP_CHUNKS_MAX) {
        return ERR_LIMIT;
    }
    struct window_chunk *c = mem_alloc(sizeof(*c) + req->attach.n);
    TRY_ALLOC(c);
    *c = (struct window_chunk){.window = w, .req = *req, .op = *chunk_op_of(req)};
    memcpy(c->bytes, req->attach.p, req->attach.n);
    c->req.call = rpc_stage_chunk(&c->op);
    c->req.attach.p = c->bytes;
    if (fiber_spawn(fiber_loop(), window_chunk_run, c) != OK) {
        mem_free(c);
        return ERR_LIMIT;
    }
    list_push_back(&w->chunks, &c->node);
    w->n_chunks++;
    loop_chunks++;
    return OK;
}

static void chunks_wait(struct chunk_window *w, unsigned left_max)
{
    while (w->n_chunks > left_max) {
        w->waiter = fiber_self();
        fiber_park();
    }
}

enum err chunk_window_send(struct chunk_window *w, const struct backend_request *req)
{
    chunks_wait(w, WINDOW_CHUNKS_MAX - 1);
    TRY(ERR_RECEIVED(w->failed));
    if (window_chunk_start(w, req) == OK) {
        fiber_yield(); /* compressing a whole window takes milliseconds */
        return OK;
    }
    chunks_wait(w, 0);
    TRY(ERR_RECEIVED(w->failed));
    w->failed = chunk_call_in_turn(w, *req);
    return w->failed;
}

void chunk_window_wait(struct chunk_window *w)
{
    chunks_wait(w, 0);
}
