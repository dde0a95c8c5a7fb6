/* The inside of struct sources, for this folder only. */
#ifndef FRONTEND_SOURCE_SOURCE_INTERNAL_H
#define FRONTEND_SOURCE_SOURCE_INTERNAL_H

#include <pthread.h>

#include "frontend/net/tls_clients.h"
#include "frontend/source/source.h"

struct sources {
    struct sources_config cfg;
    struct tls_clients *verifying;
    pthread_mutex_t lock;           /* guards the fields below; what they point to stays until the end */
    struct dns *dns;                /* NULL until a server has a name */
    struct tls_client *unverifying; /* NULL until it is needed */
};

/* Sends the dialogue's commands, waits for input until that monotonic time, and feeds it. */
MUST_CHECK enum err source_dialogue_advance(struct source_dialogue *d, struct dial *dial, uint64_t until_ms);

#endif /* FRONTEND_SOURCE_SOURCE_INTERNAL_H */
