/* Certificates by the names that they are good for, and by where they came from. Not thread-safe. */
#pragma once

#include "frontend/net/tls_identity.h"
#include "proto/base/hmap.h"

/* A zeroed one is empty. */
struct tls_cert_store {
    struct hmap by_name, by_source;
    uint64_t n_added;
    bool by_expiry; /* the one that lasts longer comes first, not the one that was added earlier */
};

struct tls_origin {
    const char *source;
    const char *folder; /* NULL: it is trusted for all its names */
    bool verified;      /* its chain leads to a known authority */
};

/* Whether the name is the folder's, or below it. certbot may have added "-0001" to the folder's. */
bool tls_folder_has(const char *folder, const char *name);

void tls_cert_store_fini(struct tls_cert_store *s);
/* Takes a reference. Several may have the same source. ERR_NOMEM. */
MUST_CHECK enum err tls_cert_store_add(struct tls_cert_store *s, const struct tls_origin *origin,
                                       struct tls_identity *id);
void tls_cert_store_remove(struct tls_cert_store *s, const char *source);

/* These return NULL when there is none. The store keeps its reference. */
struct tls_identity *tls_cert_store_from(const struct tls_cert_store *s, const char *source);
struct tls_identity *tls_cert_store_any(const struct tls_cert_store *s);

struct tls_match {
    struct tls_identity *id;
    bool unproven; /* the name is not that of its folder, and its chain does not verify */
};

/* The best one for a name in lower case. One that is valid now comes first, then one that has the name itself and not
 * only a wildcard (unless it is unproven), then the better claim to the name, then the one that was added first. */
struct tls_match tls_cert_store_find(const struct tls_cert_store *s, const char *name, int64_t now_s);

/* Visits each one, in any order. */
void tls_cert_store_each(const struct tls_cert_store *s, void (*visit)(void *user, const struct tls_identity *id),
                         void *user);
/* Visits the names that two sources have, if one of these has it outside of its folder. */
void tls_cert_store_each_shared(const struct tls_cert_store *s, int64_t now_s,
                                void (*visit)(const char *name, const char *served, const char *other));

/* id may be NULL. */
bool tls_identity_valid(const struct tls_identity *id, int64_t now_s);
/* Whether it is valid and from an authority. id may be NULL. */
bool tls_identity_trusted(const struct tls_identity *id, int64_t now_s);
