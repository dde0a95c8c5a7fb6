/* Encodes and decodes a Raft configuration, which lists the servers of a group and their roles. The bytes are in the
 * Raft library's format, and are the data of a configuration entry.
 *
 * Guarantees: A decoded configuration has between 1 and RAFT_SERVERS_MAX servers with distinct, nonzero ids, and at
 * least one voter. The library can safely decode any bytes that raft_configuration_get accepts.
 *
 * Threads: The functions keep no state between calls, so any thread may call them.
 *
 * Failures: Decoding returns ERR_CORRUPT for invalid bytes. Encoding fails if the library rejects a server, or if
 * memory is short. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"

#define RAFT_SERVERS_MAX 16

/* The role of a server, with the Raft library's numbers. A standby receives the log but does not vote. A spare does
 * neither. */
enum raft_server_role { RAFT_ROLE_STANDBY = 0, RAFT_ROLE_VOTER = 1, RAFT_ROLE_SPARE = 2 };

struct raft_server_info {
    struct node_id node;
    enum raft_server_role role;
};

/* Appends the encoded configuration of `n` servers to `out`. At least one of them must be a voter. */
MUST_CHECK enum err raft_configuration_put(const struct raft_server_info *servers, size_t n, struct buf *out);
/* Decodes `configuration` into `out`, and sets *out_n to the number of servers. Returns ERR_CORRUPT if the bytes are
 * malformed, if an id is repeated, if there is no voter, or if there are more than RAFT_SERVERS_MAX servers. */
MUST_CHECK enum err raft_configuration_get(struct slice configuration, struct raft_server_info out[RAFT_SERVERS_MAX],
                                           size_t *out_n);
static inline MUST_CHECK enum err raft_configuration_decodes(struct slice configuration)
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    size_t n;
    return raft_configuration_get(configuration, servers, &n);
}
/* Returns true if `node` is the only voter among the `n` servers. */
bool raft_configuration_is_sole(const struct raft_server_info *servers, size_t n, struct node_id node);
