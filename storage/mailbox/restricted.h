/* The callers that get only what a descriptor grants them (grant.h). The values are in log entries and in the rows of
 * staged bodies. */
#pragma once

enum restricted {
    RESTRICTED_NONE = 0,
    RESTRICTED_MX = 1,   /* an MX frontend, by cluster.mx_ca or storage.mx_sockets */
    RESTRICTED_RELAY = 2 /* a relay, by cluster.relay_ca or storage.relay_sockets */
};
