extern "C" {
#include "deploy/config/open_ports.h"
}

#include <gtest/gtest.h>

#include <cstring>
#include <string>

namespace
{

std::string found(const char *list)
{
    size_t n = 0;
    const char *p = open_ports_find(list, &n);
    return p == nullptr ? "" : std::string(p, n);
}

} // namespace

TEST(OpenPorts, FindsTheFirstAddressBeyondLoopback)
{
    EXPECT_EQ("", found(""));
    EXPECT_EQ("", found("127.0.0.1:2143, [::1]:2143,localhost:1 , tcp://127.9.0.1:2100,tcp://[::1]:1"));
    for (const char *open : {"*:2143", "0.0.0.0:1", "[::]:2143", "10.0.0.1:2100", "tcp://[2001:db8::1]:1", "tcp://*:1",
                             "tcp://storage-0.example.test:2100", "127.0.0.1.example.test:1", "[::1:2"}) {
        EXPECT_EQ(open, found(open));
        EXPECT_EQ(open, found((std::string("127.0.0.1:1, ") + open + ", 10.0.0.2:1").c_str()));
    }
}

TEST(OpenPorts, APlainStoragePortBeyondLoopbackNeedsClusterPlain)
{
    struct config c;
    memset(&c, 0, sizeof(c));
    c.cluster_certificate = c.cluster_frontend_ca = c.cluster_operator_ca = c.cluster_peer_listen = c.storage_publish =
        "";
    c.storage_listen = "tcp://127.0.0.1:2100, tcp://10.0.0.1:2100";
    struct buf why;
    buf_init(&why, 1000);
    EXPECT_EQ(ERR_PERM, open_ports_storage(&c, &why));
    EXPECT_EQ(0, strncmp((const char *)buf_slice(&why).p, "tcp://10.0.0.1:2100: ", 21));
    c.cluster_plain = true;
    EXPECT_EQ(OK, open_ports_storage(&c, &why));
    c.cluster_plain = false;
    c.cluster_certificate = "node.pem";
    EXPECT_EQ(OK, open_ports_storage(&c, &why));
    buf_fini(&why);
}
