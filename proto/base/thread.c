#include "proto/base/thread.h"

#include <string.h>

#include "proto/base/assert.h"

enum err thread_create(const char *name, void *(*run)(void *arg), void *arg, pthread_t *out)
{
    ASSERT(name != NULL && strncmp(name, "pb-", 3) == 0 && strlen(name) < THREAD_NAME_BYTES);
    if (pthread_create(out, NULL, run, arg) != 0) {
        return ERR_NOMEM;
    }
    (void)pthread_setname_np(*out, name); /* fails only without /proc, or if the thread has ended */
    return OK;
}
