extern "C" {
#include "deploy/config/connections/cluster_tls.h"
}

#include <sys/socket.h>
#include <unistd.h>

extern "C" {
#include "proto/base/scope.h"
#include "proto/rpc/tls/tls_session.h"
}

#include "tests/unit/proto/rpc/certs_fixture.h"

namespace
{

using Cas = std::vector<const Identity *>;

/* One side of a process, on files that a test rewrites. */
struct Side {
    CertFolder files;
    std::string certificate, key, node_ca, frontend_ca, why;
    enum cluster_side side;
    uint64_t grace_ms = 0;
    struct rpc_tls *tls = nullptr;

    Side(enum cluster_side which, const Identity &own, const Cas &nodes, const Cas &frontends = {}) : side(which)
    {
        EXPECT_EQ(OK, use(own, nodes, frontends)) << why;
    }

    ~Side()
    {
        rpc_tls_close(tls);
    }

    enum err use(const Identity &own, const Cas &nodes, const Cas &frontends = {})
    {
        struct config c = {};
        SCOPED_BUF(text, 4096);
        c.cluster_certificate = (certificate = files.certificate("tls.crt", own)).c_str();
        c.cluster_key = (key = files.key("tls.key", own)).c_str();
        c.cluster_node_ca = (node_ca = files.chain("node-ca.crt", nodes)).c_str();
        c.cluster_frontend_ca =
            (frontend_ca = frontends.empty() ? "" : files.chain("frontend-ca.crt", frontends)).c_str();
        c.cluster_operator_ca = c.cluster_api_ca = c.cluster_mx_ca = c.cluster_relay_ca = "";
        c.cluster_ca_grace_ms = grace_ms;
        enum err e =
            tls == nullptr ? cluster_tls_open(&c, side, &tls, &text) : cluster_tls_reload(&c, side, tls, &text);
        why.assign(buf_slice(&text).p, buf_slice(&text).p + text.len);
        return e;
    }
};

struct Connection {
    int fds[2];
    struct rpc_tls_session *server = nullptr, *client = nullptr;
    bool up = false;

    Connection(const Side &from, const Side &to)
    {
        EXPECT_EQ(0, socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds));
        EXPECT_EQ(OK, rpc_tls_session_new(from.tls, fds[0], false, &client));
        EXPECT_EQ(OK, rpc_tls_session_new(to.tls, fds[1], true, &server));
        for (int flight = 0; flight < 2; flight++) {
            up = rpc_tls_session_handshake(client) == OK;
            up = rpc_tls_session_handshake(server) == OK && up;
        }
    }

    ~Connection()
    {
        rpc_tls_session_free(client);
        rpc_tls_session_free(server);
        close(fds[0]);
        close(fds[1]);
    }

    bool carries()
    {
        char got;
        return up && rpc_tls_session_write(client, "x", 1, false) == 1 && rpc_tls_session_read(server, &got, 1) == 1;
    }
};

void sign_again(Identity &i, const Identity &issuer)
{
    EXPECT_GT(X509_sign(i.x, issuer.key, EVP_sha256()), 0);
}

struct ClusterReload : testing::Test {
    Identity node_ca{"node CA", true}, frontend_ca{"frontend CA", true}, next_ca{"frontend CA", true};
    Identity node{"node", false, &node_ca}, frontend{"frontend", false, &frontend_ca}, next{"next", false, &next_ca};
    Side server{CLUSTER_SIDE_RPC, node, {&node_ca}, {&frontend_ca}};
    Side client{CLUSTER_SIDE_FRONTEND, frontend, {&node_ca}};
    Side next_client{CLUSTER_SIDE_FRONTEND, next, {&node_ca}};
};

} // namespace

TEST_F(ClusterReload, TwoCasOfOneNameBothCountThoughNoCertificateNamesItsIssuersKey)
{
    EXPECT_FALSE(Connection(next_client, server).up);
    ASSERT_EQ(OK, server.use(node, {&node_ca}, {&frontend_ca, &next_ca}));
    for (const Side *s : {&client, &next_client}) {
        Connection c(*s, server);
        EXPECT_TRUE(c.carries());
        EXPECT_EQ(RPC_CALLER_FRONTEND, rpc_tls_session_peer(c.server));
    }
}

TEST_F(ClusterReload, ARemovedCaLetsNobodyInAndItsConnectionsLastForTheGracePeriod)
{
    Connection open(client, server);
    server.grace_ms = 3600 * 1000;
    ASSERT_EQ(OK, server.use(node, {&node_ca}, {&next_ca}));
    EXPECT_FALSE(Connection(client, server).up);
    EXPECT_TRUE(open.carries());
    server.grace_ms = 0;
    ASSERT_EQ(OK, server.use(node, {&node_ca}, {&frontend_ca})); /* put back in time */
    EXPECT_TRUE(open.carries());
    ASSERT_EQ(OK, server.use(node, {&node_ca}, {&next_ca}));
    EXPECT_FALSE(open.carries());
    EXPECT_STREQ("the CA of the other side was removed from the trusted CAs", rpc_tls_session_failure(open.server));
}

TEST_F(ClusterReload, ACallerEndsItsConnectionToANodeOfARemovedCa)
{
    Connection open(client, server);
    ASSERT_EQ(OK, client.use(frontend, {&next_ca}));
    EXPECT_FALSE(open.carries());
    EXPECT_NE(nullptr, rpc_tls_session_failure(open.client));
}

TEST_F(ClusterReload, AConnectionDoesNotKeepTheRightsThatItsCaHasLost)
{
    ASSERT_EQ(OK, server.use(node, {&node_ca, &frontend_ca}, {&next_ca}));
    Connection as_node(client, server);
    EXPECT_EQ(RPC_CALLER_NODE, rpc_tls_session_peer(as_node.server));
    ASSERT_EQ(OK, server.use(node, {&node_ca}, {&frontend_ca}));
    EXPECT_FALSE(as_node.carries());
    EXPECT_EQ(RPC_CALLER_FRONTEND, rpc_tls_session_peer(Connection(client, server).server));
}

TEST_F(ClusterReload, ACaThatIsRenewedWithItsKeyKeepsItsConnections)
{
    struct rpc_tls_period before, after;
    Connection open(client, server);
    ASSERT_TRUE(rpc_tls_cas_period(server.tls, RPC_CALLER_FRONTEND, &before));
    X509_gmtime_adj(X509_getm_notAfter(frontend_ca.x), 100 * 86400);
    sign_again(frontend_ca, frontend_ca);
    ASSERT_EQ(OK, server.use(node, {&node_ca}, {&frontend_ca}));
    EXPECT_TRUE(open.carries());
    ASSERT_TRUE(rpc_tls_cas_period(server.tls, RPC_CALLER_FRONTEND, &after));
    EXPECT_GT(after.until_s, before.until_s + 98 * 86400);
}

TEST_F(ClusterReload, ACertificateThatOthersWouldRefuseDoesNotReplaceAGoodOne)
{
    Identity expired("node", false, &node_ca, -1), early("node", false, &node_ca), server_only("node", false, &node_ca);
    X509_gmtime_adj(X509_getm_notBefore(early.x), 3600);
    sign_again(early, node_ca);
    X509_EXTENSION *usage = X509V3_EXT_nconf_nid(nullptr, nullptr, NID_ext_key_usage, "serverAuth");
    ASSERT_EQ(1, X509_add_ext(server_only.x, usage, -1));
    X509_EXTENSION_free(usage);
    sign_again(server_only, node_ca);
    const std::pair<const Identity *, const char *> cases[] = {
        {&expired, "has expired"}, {&early, "not yet valid"}, {&server_only, "purpose"}, {&next, "issuer"}};
    for (const auto &[identity, words] : cases) {
        EXPECT_EQ(ERR_TLS, server.use(*identity, {&node_ca}));
        EXPECT_NE(std::string::npos, server.why.find(words)) << server.why;
        EXPECT_TRUE(Connection(client, server).carries());
    }
    EXPECT_EQ(ERR_TLS, client.use(expired, {&node_ca}));
}

TEST_F(ClusterReload, ANodeTakesANewCertificateTogetherWithItsCaAndAFrontendMayLeaveTheNodesCa)
{
    Side shared(CLUSTER_SIDE_FRONTEND, node, {&node_ca});
    EXPECT_EQ(OK, shared.use(frontend, {&next_ca, &node_ca}));
    EXPECT_EQ(OK, server.use(next, {&next_ca}, {&frontend_ca}));
    EXPECT_TRUE(Connection(shared, server).carries());
}
