#include "frontend/pop3/pop3_lock.h"

#include "frontend/net/fiber.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define CALL_BYTES_MAX 4096
/* A stopping frontend waits up to 5 s for this call. If it fails, the lease expires by itself. */
#define RELEASE_MS_MAX 4000

static enum err lock_call(struct backend *b, struct account_ref *a, struct slice token, struct pop3_lock *out)
{
    const Pb__ReadPop3LockResult *r = NULL;
    SCOPED_REPLY(reply);
    Pb__ReadPop3Lock req = PB__READ_POP3_LOCK__INIT;
    req.account = a->id.v;
    req.token.data = (uint8_t *)token.p;
    req.token.len = token.n;
    SCOPED_ARENA(arena, CALL_BYTES_MAX);
    TRY(backend_account_call(b, a, rpc_pop3_lock(&req, &r), slice_make(NULL, 0), &arena, &reply));
    if (r == NULL || r->token.len != sizeof(out->token.b)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out->token.b, r->token.data, sizeof(out->token.b));
    out->term = r->term;
    out->shard = reply.shard;
    out->lease_ms = r->lease_ms;
    return OK;
}

/* The token is made here: when the reply is lost with the link, the call is repeated, and must not find its own lease
 * to be another session's. */
enum err pop3_lock_take(struct pop3_lock *l, struct backend *b, struct account_ref *a, uint64_t now_ms)
{
    struct u128 token = rng_u128(rng_system());
    TRY(lock_call(b, a, slice_make(token.b, sizeof(token.b)), l));
    l->held = true;
    l->renewed_ms = now_ms;
    return OK;
}

static bool lease_over(const struct pop3_lock *l, uint64_t now_ms)
{
    return now_ms - l->renewed_ms >= l->lease_ms;
}

enum err pop3_lock_keep(struct pop3_lock *l, struct backend *b, struct account_ref *a, uint64_t now_ms, uint64_t age_ms)
{
    if (!l->held) {
        return ERR_LOCKED;
    }
    if (now_ms - l->renewed_ms < age_ms) {
        return OK;
    }
    struct u128 token = l->token;
    enum err err = lock_call(b, a, slice_make(token.b, sizeof(token.b)), l);
    if (err == OK) {
        l->renewed_ms = now_ms;
        return OK;
    }
    if (err == ERR_LOCKED) {
        l->held = false;
        return err;
    }
    if (age_ms == 0 || lease_over(l, now_ms)) {
        return err;
    }
    return OK;
}

void pop3_lock_release(struct pop3_lock *l, struct backend *b, struct account_ref *a)
{
    if (!l->held) {
        return;
    }
    SCOPED_REPLY(reply);
    Pb__ReadPop3Lock req = PB__READ_POP3_LOCK__INIT;
    req.account = a->id.v;
    req.token.data = l->token.b;
    req.token.len = sizeof(l->token.b);
    req.unlock = true;
    const struct backend_request call = {
        .shard = a->shard, .account = a->id, .call = rpc_pop3_lock(&req, NULL), .timeout_ms = RELEASE_MS_MAX};
    l->held = false;
    SCOPED_ARENA(arena, CALL_BYTES_MAX);
    (void)!backend_call(b, &call, &arena, &reply);
}

struct release {
    struct pop3_lock lock;
    struct account_ref account;
    struct backend *backend;
};

static void release_run(void *arg)
{
    struct release *r = arg;
    pop3_lock_release(&r->lock, r->backend, &r->account);
    mem_free(r);
}

void pop3_lock_release_later(struct pop3_lock *l, struct backend *b, struct account_ref *a, struct loop *loop)
{
    if (!l->held) {
        return;
    }
    struct release *r = mem_alloc(sizeof(*r));
    if (r == NULL) {
        return; /* the lease runs out by itself */
    }
    *r = (struct release){*l, *a, b};
    l->held = false;
    if (fiber_spawn(loop, release_run, r) != OK) {
        mem_free(r);
    }
}
