/* The servers of a group, and the bytes that a configuration entry holds them in. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"

#define RAFT_SERVERS_MAX 16

/* The library's numbers. A standby gets the log and has no vote; a spare gets nothing. */
enum raft_server_role { RAFT_ROLE_STANDBY = 0, RAFT_ROLE_VOTER = 1, RAFT_ROLE_SPARE = 2 };

struct raft_server_info {
    struct node_id node;
    enum raft_server_role role;
};

/* n servers, at least one of them a voter. */
MUST_CHECK enum err raft_configuration_put(const struct raft_server_info *servers, size_t n, struct buf *out);
/* Accepts what the library decodes without reading past the bytes. ERR_CORRUPT, also for more than RAFT_SERVERS_MAX. */
MUST_CHECK enum err raft_configuration_get(struct slice configuration, struct raft_server_info out[RAFT_SERVERS_MAX],
                                           size_t *out_n);
static inline MUST_CHECK enum err raft_configuration_decodes(struct slice configuration)
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    size_t n;
    return raft_configuration_get(configuration, servers, &n);
}
/* Whether node is the only voter. */
bool raft_configuration_is_sole(const struct raft_server_info *servers, size_t n, struct node_id node);
