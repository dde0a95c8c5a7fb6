#include "deploy/config/node_keys.h"

#include <stdio.h>
#include <string.h>

/* Copies the first address of a list. */
static bool address_first(char out[CLUSTER_ADDRESS_BYTES_MAX], const char *given, const char *fallback)
{
    const char *from = given[0] != '\0' ? given : fallback;
    from += strspn(from, ", ");
    int n = (int)strcspn(from, ", ");
    return snprintf(out, CLUSTER_ADDRESS_BYTES_MAX, "%.*s", n, from) < CLUSTER_ADDRESS_BYTES_MAX;
}

enum err cluster_addresses(const struct config *c, struct cluster_addresses *out)
{
    bool fits = address_first(out->peer, c->cluster_peer_address, c->cluster_peer_listen) &&
                address_first(out->rpc, c->cluster_rpc_address, c->storage_listen) &&
                address_first(out->events, c->cluster_events_address, c->storage_publish);
    if (!fits) {
        return ERR_LIMIT;
    }
    return OK;
}

size_t storage_urls_split(const char *list, char *copy, size_t copy_n, const char *out[STORAGE_URLS_MAX])
{
    size_t n = 0;
    snprintf(copy, copy_n, "%s", list);
    char *save = NULL;
    for (char *p = strtok_r(copy, ", ", &save); p != NULL && n < STORAGE_URLS_MAX; p = strtok_r(NULL, ", ", &save)) {
        out[n++] = p;
    }
    return n;
}

bool cluster_starts_by_itself(const struct config *c)
{
    return strcmp(c->cluster_start, "auto") == 0 || strcmp(c->cluster_start, "restore") == 0;
}
