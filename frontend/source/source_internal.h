/* The inside of struct sources, for this folder only. */
#pragma once

#include <pthread.h>

#include "frontend/net/tls_clients.h"
#include "frontend/source/source.h"

#define SOURCE_TOKENS 64
#define SOURCE_TOKEN_BYTES_MAX 8192

struct source_token {
    struct buf request; /* all that it was asked with */
    struct buf token;
    uint64_t until_ms; /* monotonic */
};

static inline void source_token_wipe(struct source_token *t)
{
    buf_wipe(&t->request);
    buf_wipe(&t->token);
}

struct sources {
    struct sources_config cfg;
    struct tls_clients *verifying;
    pthread_mutex_t lock;                      /* guards the fields below; what they point to stays until the end */
    struct dns *dns;                           /* NULL until a server has a name */
    struct tls_client *unverifying;            /* NULL until it is needed */
    struct source_token tokens[SOURCE_TOKENS]; /* by the hash of their requests; only read and changed under the lock */
};

/* Appends the token of a source that has a `token_url`. *io_kept: whether one that was fetched earlier will do, and
 * then whether it is such a one. ERR_UNAVAILABLE, ERR_NOMEM. */
MUST_CHECK enum err source_token_get(struct sources *s, const Pb__Source *source, bool *io_kept, struct buf *out,
                                     struct buf *why);

/* Sends the dialogue's commands, waits for input until that monotonic time, and feeds it. */
MUST_CHECK enum err source_dialogue_advance(struct source_dialogue *d, struct dial *dial, uint64_t until_ms);
