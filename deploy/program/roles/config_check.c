#include "deploy/program/roles/config_check.h"

#include "deploy/config/config_load.h"
#include "deploy/config/connections/archive_keys.h"
#include "deploy/config/connections/cluster_tls.h"
#include "deploy/config/connections/routing.h"
#include "deploy/config/node_keys.h"
#include "deploy/program/certificates/certificates.h"
#include "deploy/program/roles/frontend/abuse.h"
#include "deploy/program/roles/frontend/incoming.h"
#include "deploy/program/roles/frontend/public_profile.h"
#include "deploy/program/roles/frontend/recipient_delimiter.h"
#include "deploy/program/roles/frontend/reports.h"
#include "deploy/program/roles/listeners.h"
#include "frontend/backend/share_name.h"
#include "frontend/imap/imap_capability.h"
#include "proto/base/explain.h"
#include "proto/rpc/transport/socket.h"
#include "storage/directory/nodes.h"

#define MAP_BYTES_MIN ((uint64_t)64 << 20)
#define SCRUB_RATE_MIN ((uint64_t)64 << 10)
#define URLS_BYTES_MAX 1024

/* A watermark close to the map's size would refuse mail from the first day on. */
static enum err room_check(const struct config *c, struct buf *why)
{
    if (c->storage_map_bytes != 0 && c->storage_map_bytes < MAP_BYTES_MIN) {
        return EXPLAIN(why, ERR_INVAL, "storage.map_size must be 0 or at least 64 MiB");
    }
    if (c->storage_map_bytes == 0 || c->storage_reserve_bytes <= c->storage_map_bytes / 2) {
        return OK;
    }
    return EXPLAIN(
        why, ERR_INVAL,
        "storage.reserve must not be more than half of storage.map_size, because otherwise hardly any mail would fit");
}

static enum err scrub_rate_check(const struct config *c, struct buf *why)
{
    if (c->storage_scrub_bytes_per_s != 0 && c->storage_scrub_bytes_per_s < SCRUB_RATE_MIN) {
        return EXPLAIN(why, ERR_INVAL, "storage.scrub_rate must be 0 or at least 64 KiB");
    }
    return OK;
}

static enum err location_check(const char *key, const char *name, struct buf *why)
{
    if (dir_node_address_check(name) != OK) {
        return EXPLAIN(why, ERR_INVAL, "%s must be at most %d characters of printable ASCII, without spaces", key,
                       DIR_NODE_ADDRESS_BYTES_MAX);
    }
    return OK;
}

/* A caller leaves the socket by which it has found a node for the addresses that the node announces. */
static enum err restricted_sockets_check(const struct config *c, struct buf *why)
{
    static const char *const keys[] = {"storage.listen", "storage.publish", "cluster.rpc_address",
                                       "cluster.events_address"};
    const bool has_sockets = c->storage_mx_sockets[0] != '\0' || c->storage_relay_sockets[0] != '\0';
    for (size_t i = 0; has_sockets && i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (config_text(c, config_key_find(keys[i]))[0] != '\0') {
            return EXPLAIN(why, ERR_INVAL,
                           "%s: storage.mx_sockets and storage.relay_sockets are for a single server; a node that "
                           "listens on network addresses must use cluster.mx_ca and cluster.relay_ca instead",
                           keys[i]);
        }
    }
    return OK;
}

enum err config_check_storage(const struct config *c, struct buf *why)
{
    TRY(room_check(c, why));
    TRY(scrub_rate_check(c, why));
    TRY(archive_keys_check(c, why));
    TRY(restricted_sockets_check(c, why));
    TRY(location_check("cluster.zone", c->cluster_zone, why));
    return location_check("cluster.host", c->cluster_host, why);
}

static enum err urls_check(const struct config *c, const char *key, struct buf *why)
{
    char copy[URLS_BYTES_MAX];
    const char *urls[STORAGE_URLS_MAX];
    const size_t n = storage_urls_split(config_text(c, config_key_find(key)), copy, sizeof(copy), urls);
    for (size_t i = 0; i < n; i++) {
        if (!rpc_url_is_inproc(urls[i]) && rpc_socket_check(urls[i]) != 0) {
            return EXPLAIN(why, ERR_INVAL, "%s: '%s' is neither tcp://HOST:PORT nor ipc://PATH", key, urls[i]);
        }
    }
    return OK;
}

/* What concerns the connections between processes. */
static enum err cluster_check(const struct config *c, struct buf *why)
{
    static const char *const keys[] = {"storage.listen",         "storage.publish",      "cluster.peer_listen",
                                       "cluster.seeds",          "cluster.peer_address", "cluster.rpc_address",
                                       "cluster.events_address", "frontend.storage",     "frontend.events"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        TRY(urls_check(c, keys[i], why));
    }
    return cluster_tls_keys_check(c, why);
}

enum err config_check_frontend(const struct config *c, struct buf *why)
{
    TRY(listeners_check(c, why));
    TRY(imap_hidden_check(c->imap_hidden, why));
    TRY(share_prefix_check(c->imap_shared_prefix, why));
    TRY(reports_check(c, why));
    TRY(routing_check(c, why));
    TRY(incoming_check(c, why));
    TRY(public_profile_check(c, why));
    TRY(recipient_delimiter_check(c, why));
    TRY(abuse_check(c, why));
    return certificates_acme_check(c, why);
}

enum err config_check_all(const struct config *c, struct buf *why)
{
    TRY(config_check_frontend(c, why));
    TRY(cluster_check(c, why));
    TRY(config_check_storage(c, why));
    return listeners_others_check(c, why);
}
