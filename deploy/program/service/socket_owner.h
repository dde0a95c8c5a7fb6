/* Finds words for the owner of a socket, from /proc and /sys/fs/cgroup. */
#pragma once

#include "proto/base/buf.h"

/* What the kernel says of a socket. */
struct socket_owner {
    uint32_t uid;
    uint32_t inode;
    uint64_t cgroup; /* its id; 0: the kernel is older than 5.8 */
};

/* Appends as much as this user can see: "master (pid 812) of user root in the unit postfix@-.service". */
void socket_owner_describe(const struct socket_owner *owner, struct buf *out);
