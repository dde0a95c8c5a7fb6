#include "frontend/net/tls_clients.h"

#include <openssl/sha.h>
#include <pthread.h>

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

struct trusting {
    uint8_t digest[SHA256_DIGEST_LENGTH]; /* of the PEM */
    struct tls_client *client;
};

struct tls_clients {
    const char *system_path;
    pthread_mutex_t lock;
    size_t n;
    struct trusting all[TLS_CLIENTS_MAX];
};

enum err tls_clients_open(const char *system_path, struct tls_clients **out)
{
    struct tls_clients *t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    t->system_path = system_path;
    pthread_mutex_init(&t->lock, NULL);
    *out = t;
    return OK;
}

void tls_clients_close(struct tls_clients *t)
{
    if (t == NULL) {
        return;
    }
    for (size_t i = 0; i < t->n; i++) {
        tls_client_free(t->all[i].client);
    }
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

static enum err trusting_find(struct tls_clients *t, struct slice pem, struct trusting *io, struct buf *why)
{
    for (size_t i = 0; i < t->n; i++) {
        if (memcmp(t->all[i].digest, io->digest, sizeof(io->digest)) == 0) {
            io->client = t->all[i].client;
            return OK;
        }
    }
    if (t->n == TLS_CLIENTS_MAX) {
        return EXPLAIN(why, ERR_LIMIT,
                       "this process has reached its limit of %d sets of certificate authorities; restart the process",
                       TLS_CLIENTS_MAX);
    }
    if (pem.n == 0) {
        TRY(tls_client_new(t->system_path, &io->client, why));
    } else {
        TRY(tls_client_new_trusting(pem, &io->client, why));
    }
    t->all[t->n++] = *io;
    return OK;
}

enum err tls_clients_get(struct tls_clients *t, struct slice pem, struct tls_client **out, struct buf *why)
{
    struct trusting wanted = {.client = NULL};
    SHA256(pem.p, pem.n, wanted.digest);
    pthread_mutex_lock(&t->lock);
    enum err e = trusting_find(t, pem, &wanted, why);
    pthread_mutex_unlock(&t->lock);
    if (e == OK) {
        *out = wanted.client;
    }
    return e;
}
