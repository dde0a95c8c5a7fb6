/* The configuration of a group whose only server is NODE, as bytes. */
#pragma once

#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "replication/raft/raft_configuration.h"
}

constexpr struct node_id NODE = {7};

inline std::string sole()
{
    struct buf b;
    buf_init(&b, 1000);
    const struct raft_server_info self = {NODE, RAFT_ROLE_VOTER};
    EXPECT_EQ(raft_configuration_put(&self, 1, &b), OK);
    std::string s(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
    buf_fini(&b);
    return s;
}
