/* What the keys say of a storage node: its addresses, and whether it starts by itself. */
#pragma once

#include "deploy/config/config.h"

#define STORAGE_URLS_MAX 8
#define CLUSTER_ADDRESS_BYTES_MAX 256

/* The addresses at which others dial this node; empty where nothing is configured. */
struct cluster_addresses {
    char peer[CLUSTER_ADDRESS_BYTES_MAX];
    char rpc[CLUSTER_ADDRESS_BYTES_MAX];
    char events[CLUSTER_ADDRESS_BYTES_MAX];
};

/* ERR_LIMIT: one is too long. */
MUST_CHECK enum err cluster_addresses(const struct config *c, struct cluster_addresses *out);

/* Splits storage.listen or storage.publish. The addresses lie in copy. Returns how many there are. */
size_t storage_urls_split(const char *list, char *copy, size_t copy_n, const char *out[STORAGE_URLS_MAX]);
/* Whether cluster.start is auto or restore. */
bool cluster_starts_by_itself(const struct config *c);
