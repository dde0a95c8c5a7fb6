/* What all requests to a bucket share: its URL, and a session that follows the credentials file. Any thread. */
#pragma once

#include <pthread.h>

#include "frontend/http/http_pool.h"
#include "frontend/s3/s3.h"
#include "frontend/s3/s3_credentials.h"
#include "frontend/s3/s3_url.h"
#include "proto/base/list.h"

#define S3_REASON_BYTES_MAX 8192

/* All that depends on the file's content. A request keeps its session even if the file changes meanwhile. */
struct s3_session {
    unsigned refs; /* atomic */
    uint64_t file_hash;
    struct s3_credentials credentials;
    bool virtual_host; /* the bucket's name is in the host, not in the path */
    char host[2 * S3_NAME_BYTES];
    char authority[S3_NAME_BYTES + S3_AUTHORITY_BYTES];
    struct tls_client *tls;
    struct http_pool *pool;
    struct http_proxy proxy; /* The port is 0 for direct connections. */
};

/* A running call, with the flag that stops it. */
struct s3_stoppable {
    struct list node;
    bool *stopped; /* atomic */
};

struct s3_client {
    struct s3_url url;
    char *credentials_file; /* NULL if `signer` is set. */
    struct s3_signer signer;
    char *url_text, *proxy_text; /* As configured, for s3_client_address. */
    uint64_t retry_ms;
    struct http_proxy proxy;   /* As configured, without credentials. */
    bool cancelled;            /* atomic */
    bool has_sent, has_answer; /* Atomic. */
    bool requires_class;       /* Atomic. The bucket's policy refuses uploads without the storage class. */

    pthread_mutex_t stoppables_mutex;
    struct list stoppables;

    pthread_mutex_t mutex; /* for the rest */
    struct s3_session *session;
    uint64_t file_hash;  /* of the content that was last read, even if it was not usable */
    uint64_t settled_ms; /* until then, the writer of that content may not have finished */
    struct buf anchors;  /* In PEM. The authorities that s3_client_address has last chosen from a large ca_bundle. */
};

/* Fails as s3_open does. s3_client_fini is needed either way. */
MUST_CHECK enum err s3_client_init(struct s3_client *c, const struct s3_config *cfg, struct buf *why);
/* The same for s3_open_signed. */
MUST_CHECK enum err s3_client_init_signed(struct s3_client *c, const struct s3_address *address, struct buf *why);
/* Fails as s3_address_get does. */
MUST_CHECK enum err s3_client_address(struct s3_client *c, struct arena *arena, struct s3_address *out,
                                      struct buf *why);
void s3_client_fini(struct s3_client *c);

/* Returns how long a request is retried now. */
uint64_t s3_client_retry_ms(const struct s3_client *c);

/* Sets `cancelled`, and the flags of all calls that are registered now or later. */
void s3_client_cancel(struct s3_client *c);
void s3_client_register(struct s3_client *c, struct s3_stoppable *call);
void s3_client_unregister(struct s3_client *c, struct s3_stoppable *call);

/* Reads the file, and gives a reference to the session of its last usable content. */
struct s3_session *s3_client_session(struct s3_client *c);
void s3_session_unref(struct s3_session **io_session);
/* Whether the file has changed so recently that it may be half written. */
bool s3_client_file_unsettled(struct s3_client *c);
