/* Work in the background: a thread that calls a function again and again, with a pause between the calls. */
#ifndef FRONTEND_NET_ROUNDS_H
#define FRONTEND_NET_ROUNDS_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"

#ifdef __cplusplus
extern "C" {
#endif

struct rounds { /* zeroed at first */
    void (*run)(void *user);
    void *user;
    uint64_t pause_ms;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool started;
    bool stopping;
};

/* ERR_NOMEM. */
MUST_CHECK enum err rounds_start(struct rounds *r, void (*run)(void *user), void *user, uint64_t pause_ms);
/* Waits for the running call. Also for rounds that were not started. */
void rounds_stop(struct rounds *r);
/* For a long call, which may end early then. */
bool rounds_stopping(const struct rounds *r);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_NET_ROUNDS_H */
