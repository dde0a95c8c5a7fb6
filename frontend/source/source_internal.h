/* The inside of struct sources, for this folder only. */
#ifndef FRONTEND_SOURCE_SOURCE_INTERNAL_H
#define FRONTEND_SOURCE_SOURCE_INTERNAL_H

#include <pthread.h>

#include "frontend/net/tls_clients.h"
#include "frontend/source/source.h"

struct sources {
    struct sources_config cfg;
    struct tls_clients *verifying;
    pthread_mutex_t lock; /* guards the fields below; what they point to stays until the end */
    struct dns *dns;      /* NULL until a server has a name */
    struct tls_client *unverifying; /* NULL until it is needed */
};

#endif /* FRONTEND_SOURCE_SOURCE_INTERNAL_H */
