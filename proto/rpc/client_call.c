#include "proto/rpc/client.h"

#include <semaphore.h>
#include <time.h>

#include "proto/base/clock.h"

static void call_done(struct rpc_call *call)
{
    (void)sem_post((sem_t *)call->user);
}

static enum err link_wait(const struct rpc_client *c, uint64_t until_ms)
{
    while (!rpc_client_connected(c)) {
        if (clock_mono_ms(clock_system()) >= until_ms) {
            return ERR_UNAVAILABLE;
        }
        struct timespec ts = {0, 5000000};
        (void)nanosleep(&ts, NULL);
    }
    return OK;
}

static enum err send_and_wait(struct rpc_client *c, struct rpc_call *call, sem_t *sem)
{
    call->done = call_done;
    call->user = sem;
    TRY(rpc_client_send(c, call));
    while (sem_wait(sem) != 0) {
    }
    return ERR_RECEIVED(call->status);
}

enum err rpc_client_call(struct rpc_client *c, struct rpc_call *call)
{
    uint64_t until_ms = clock_mono_ms(clock_system()) + call->timeout_ms;
    TRY(link_wait(c, until_ms));
    sem_t sem;
    if (sem_init(&sem, 0, 0) != 0) {
        return ERR_NOMEM;
    }
    enum err e = send_and_wait(c, call, &sem);
    (void)sem_destroy(&sem);
    return e;
}
