/* A backend whose calls somebody else makes. With it `ctl`, which has a client of its own and no fibers, can use code
 * that is written for frontends. It serves backend_call, backend_account_call and backend_level on one thread, and no
 * uploads, watches or sessions. */
#ifndef FRONTEND_BACKEND_BACKEND_LENT_H
#define FRONTEND_BACKEND_BACKEND_LENT_H

#include "frontend/backend/backend.h"

#ifdef __cplusplus
extern "C" {
#endif

struct backend_lender {
    /* Makes the call and waits for it. Appends the packed reply and its attachment. */
    enum err (*call)(void *user, const struct backend_request *req, struct buf *meta, struct buf *attach);
    void *user;
    uint8_t level;
    int64_t clock_ahead_ms;
};

/* For backend_close. */
MUST_CHECK enum err backend_open_lent(const struct backend_lender *lender, struct backend **out);
/* Waits: on the fiber, or with a lent backend on the thread. */
void backend_pause(const struct backend *b, uint64_t ms);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_BACKEND_BACKEND_LENT_H */
