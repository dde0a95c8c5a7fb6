/* The bounded pool of hashing threads, which give way to the event loops. A job is the parked fiber's memory; its fiber
 * is woken in its own loop when the hash is done. */
#pragma once

#include "frontend/auth/auth.h"

struct auth_pool;

struct auth_pool_config {
    uint32_t threads;   /* 0: one a CPU, AUTH_POOL_THREADS at most */
    uint32_t queue_max; /* jobs that wait */
    uint32_t loop_max;  /* of them on one event loop: whoever waits holds a fiber that others need */
};
#define AUTH_POOL_THREADS 16

MUST_CHECK enum err auth_pool_open(const struct auth_pool_config *cfg, struct auth_pool **out);
/* Every job must have returned before. */
void auth_pool_close(struct auth_pool *p);
/* A job may wait long for its thread. When its turn comes, the thread first asks `answered` whether a hash is still
 * needed: true means no, and *out_result is the job's result. */
struct auth_pool_shortcut {
    bool (*answered)(void *user, enum err *out_result);
    void *user;
};

/* Parks the running fiber until a thread has verified the password: OK, ERR_AUTH, ERR_NOMEM; ERR_OVERLOAD at once when
 * the queue is full. */
MUST_CHECK enum err auth_pool_verify(struct auth_pool *p, const Pb__Credentials *c, struct slice password,
                                     const struct auth_pool_shortcut *shortcut);
/* The same for making verifiers (hash upgrade); out's bytes lie in the arena. */
MUST_CHECK enum err auth_pool_make(struct auth_pool *p, struct slice password, struct arena *arena,
                                   Pb__Credentials *out);
