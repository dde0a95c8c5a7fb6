extern "C" {
#include "frontend/net/dial.h"
}

#include <openssl/sha.h>

extern "C" {
#include "proto/base/mem.h"
#include "proto/base/scope.h"
}

#include "tls_fixture.h"

using namespace net_test;

namespace
{

constexpr uint64_t LONG_MS = 20000;

struct Certificate {
    bssl::UniquePtr<X509> x{X509_new()};
    bssl::UniquePtr<EVP_PKEY> key{EVP_PKEY_new()};

    /* A name without a dot is an authority's. */
    Certificate(const std::string &name, const Certificate *issuer, long valid_s = 86400)
    {
        EC_KEY *ec = EC_KEY_new_by_curve_name(NID_X9_62_prime256v1);
        EC_KEY_generate_key(ec);
        EVP_PKEY_assign_EC_KEY(key.get(), ec);
        issuer = issuer == nullptr ? this : issuer;
        X509_set_version(x.get(), 2);
        ASN1_INTEGER_set(X509_get_serialNumber(x.get()), 1);
        X509_gmtime_adj(X509_getm_notBefore(x.get()), -86400);
        X509_gmtime_adj(X509_getm_notAfter(x.get()), valid_s);
        X509_NAME_add_entry_by_txt(X509_get_subject_name(x.get()), "CN", MBSTRING_ASC, (const uint8_t *)name.c_str(),
                                   -1, -1, 0);
        X509_set_issuer_name(x.get(), X509_get_subject_name(issuer->x.get()));
        X509_set_pubkey(x.get(), key.get());
        if (name.find('.') == std::string::npos) {
            BASIC_CONSTRAINTS authority = {0xff, nullptr};
            X509_add1_ext_i2d(x.get(), NID_basic_constraints, &authority, 1, 0);
        } else {
            add_names(x.get(), name);
        }
        X509_sign(x.get(), issuer->key.get(), EVP_sha256());
    }
    std::string tlsa_data(int selector, int matching) const
    {
        uint8_t *p = nullptr;
        size_t n = (size_t)(selector == 0 ? i2d_X509(x.get(), &p) : i2d_PUBKEY(key.get(), &p));
        bssl::UniquePtr<uint8_t> owned(p);
        uint8_t digest[64];
        if (matching == 0) {
            return std::string((char *)p, n);
        }
        return matching == 1 ? std::string((char *)SHA256(p, n, digest), 32)
                             : std::string((char *)SHA512(p, n, digest), 64);
    }
};
using Chain = std::vector<const Certificate *>;

/* Serves one connection in a thread. */
struct Listener {
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_storage address = loopback("127.0.0.1");
    std::thread thread;

    static struct sockaddr_storage loopback(const char *ip)
    {
        struct sockaddr_storage a = {};
        a.ss_family = AF_INET;
        inet_pton(AF_INET, ip, &((struct sockaddr_in *)&a)->sin_addr);
        return a;
    }
    Listener()
    {
        socklen_t n = sizeof(address);
        EXPECT_EQ(bind(fd, (struct sockaddr *)&address, n), 0);
        getsockname(fd, (struct sockaddr *)&address, &n);
    }
    explicit Listener(std::function<void(int)> serve) : Listener()
    {
        listen(fd, 1);
        thread = std::thread([this, serve] {
            int c = accept(fd, nullptr, nullptr);
            if (c >= 0) {
                serve(c);
                close(c);
            }
        });
    }
    ~Listener()
    {
        shutdown(fd, SHUT_RDWR);
        if (thread.joinable()) {
            thread.join();
        }
        close(fd);
    }
};

void say(int c, const std::string &text)
{
    send(c, text.data(), text.size(), MSG_NOSIGNAL);
}

std::string hear(int c, size_t n)
{
    std::string text(n, 0);
    text.resize((size_t)std::max<ssize_t>(0, recv(c, text.data(), n, MSG_WAITALL)));
    return text;
}

/* Answers the first bytes under TLS with the name that the client asked for. */
void serve_tls(int c, const Chain &chain)
{
    bssl::UniquePtr<SSL_CTX> ctx(SSL_CTX_new(TLS_method()));
    SSL_CTX_use_certificate(ctx.get(), chain[0]->x.get());
    SSL_CTX_use_PrivateKey(ctx.get(), chain[0]->key.get());
    for (size_t i = 1; i < chain.size(); i++) {
        SSL_CTX_add1_chain_cert(ctx.get(), chain[i]->x.get());
    }
    bssl::UniquePtr<SSL> ssl(SSL_new(ctx.get()));
    SSL_set_fd(ssl.get(), c);
    char byte;
    if (SSL_accept(ssl.get()) == 1 && SSL_read(ssl.get(), &byte, 1) == 1) {
        const char *name = SSL_get_servername(ssl.get(), TLSEXT_NAMETYPE_host_name);
        SSL_write(ssl.get(), name, (int)strlen(name));
    }
}

class DialTest : public BothBackends
{
  protected:
    DialTest()
    {
        signal(SIGPIPE, SIG_IGN);
        BIO *b = BIO_new(BIO_s_mem());
        PEM_write_bio_X509(b, root.x.get());
        write_file(dir.file("roots"), bio_text(b));
        SCOPED_BUF(why, 1000);
        EXPECT_EQ(tls_client_new(dir.file("roots").c_str(), &client, &why), OK);
    }
    ~DialTest() override
    {
        tls_client_free(client);
    }
    /* Runs `steps` on a fiber, with a new `d`. */
    void run(const std::function<void()> &steps)
    {
        struct Task {
            struct loop_task task;
            std::function<void()> f;
        } t = {{}, [&] {
                   EXPECT_EQ(dial_new(&d), OK);
                   steps();
                   dial_free(d);
                   loop_stop(fiber_loop());
               }};
        t.task.fn = [](struct loop *l, struct loop_task *task) {
            EXPECT_EQ(fiber_spawn(
                          l, [](void *arg) { ((Task *)arg)->f(); }, task),
                      OK);
        };
        struct loop_config cfg = {};
        cfg.backend = GetParam();
        struct loop *loop;
        ASSERT_EQ(loop_new(&cfg, &loop), OK);
        loop_post(loop, &t.task);
        std::thread(loop_run, loop).join();
        loop_free(loop);
    }
    std::string input()
    {
        return std::string((const char *)dial_peek(d).p, dial_peek(d).n);
    }
    enum err ask(const std::string &text)
    {
        TRY(dial_write(d, slice_make(text.data(), text.size())));
        TRY(dial_flush(d, LONG_MS));
        return dial_read(d, LONG_MS);
    }
    enum tls_verdict verdict(const Chain &chain, const struct tls_peer &peer)
    {
        Listener server([&](int c) { serve_tls(c, chain); });
        enum tls_verdict v = TLS_VERDICT_NOT_OFFERED;
        run([&] {
            ASSERT_EQ(dial_connect(d, &server.address, nullptr, LONG_MS), OK);
            enum err err = dial_start_tls(d, client, &peer, LONG_MS, &v);
            bool goes_on = v == TLS_VERDICT_GOOD || peer.testing;
            EXPECT_EQ(err, goes_on ? OK : ERR_TLS);
            EXPECT_EQ(ask("?"), goes_on ? OK : ERR_CLOSED);
            EXPECT_EQ(input(), goes_on ? peer.name : "");
        });
        return v;
    }
    enum tls_verdict by_dane(const Chain &chain, struct tlsa record, const Certificate &of)
    {
        std::string data = of.tlsa_data(record.selector, record.matching);
        record.data = slice_make(data.data(), data.size());
        return verdict(chain, {TLS_CHECK_DANE, false, "mx.far.test", "far.test", &record, 1});
    }

    Certificate root{"root", nullptr}, middle{"middle", &root}, good{"mx.far.test", &middle};
    Certificate expired{"mx.far.test", &middle, -60}, misnamed{"other.test", &middle};
    Certificate stranger{"middle", nullptr}, forged{"mx.far.test", &stranger}, by_a_leaf{"mx.far.test", &misnamed};
    TempDir dir;
    struct tls_client *client = nullptr;
    struct dial *d = nullptr;
};
NET_BOTH_BACKENDS(DialTest);

TEST_P(DialTest, ComesFromItsSourceAndSendsMoreThanTheKernelTakesAtOnce)
{
    std::string much;
    for (int i = 0; much.size() < 8000000; i++) {
        much += std::to_string(i) + std::string(999, '.');
    }
    Listener server([&](int c) {
        struct sockaddr_in from;
        socklen_t n = sizeof(from);
        getpeername(c, (struct sockaddr *)&from, &n);
        say(c, hear(c, much.size()) == much ? inet_ntoa(from.sin_addr) : "damaged");
    });
    run([&] {
        struct sockaddr_storage source = Listener::loopback("127.0.0.7");
        ASSERT_EQ(dial_connect(d, &server.address, &source, LONG_MS), OK);
        EXPECT_TRUE(dial_quiet(d));
        EXPECT_EQ(ask(much), OK);
        EXPECT_EQ(dial_read(d, LONG_MS), ERR_CLOSED);
        EXPECT_EQ(input(), "127.0.0.7");
        dial_consume(d, 9);
        EXPECT_FALSE(dial_quiet(d));
    });
}

TEST_P(DialTest, BlocksAThreadThatHasNoLoop)
{
    Listener server([&](int c) { serve_tls(c, {&good, &middle}); });
    const struct tls_peer peer = {TLS_CHECK_PKIX, false, "mx.far.test"};
    enum tls_verdict v;
    ASSERT_EQ(dial_new(&d), OK);
    EXPECT_EQ(dial_connect(d, &server.address, nullptr, LONG_MS), OK);
    EXPECT_EQ(dial_start_tls(d, client, &peer, LONG_MS, &v), OK);
    EXPECT_EQ(dial_read(d, 20), ERR_TIMEOUT);
    EXPECT_EQ(ask("?"), OK);
    EXPECT_EQ(input(), "mx.far.test");
    EXPECT_EQ(dial_read(d, LONG_MS), ERR_CLOSED);
    dial_free(d);
}

TEST_P(DialTest, ARefusalHasWords)
{
    Listener deaf;
    run([&] {
        EXPECT_EQ(dial_connect(d, &deaf.address, nullptr, LONG_MS), ERR_CLOSED);
        EXPECT_STREQ(dial_failure(d), "Connection refused");
    });
}

TEST_P(DialTest, ConnectWaitsForTheServer)
{
    Listener full; /* its backlog is, so the kernel answers no further SYN */
    listen(full.fd, 0);
    Client first(ntohs(((struct sockaddr_in *)&full.address)->sin_port));
    run([&] { EXPECT_EQ(dial_connect(d, &full.address, nullptr, 100), ERR_TIMEOUT); });
    run([&] {
        auto make_room = [](void *fd) { close(accept(*(int *)fd, nullptr, nullptr)); };
        ASSERT_EQ(fiber_spawn(fiber_loop(), make_room, &full.fd), OK);
        EXPECT_EQ(dial_connect(d, &full.address, nullptr, LONG_MS), OK);
    });
}

TEST_P(DialTest, WaitsEndByTimeAndByCancelling)
{
    Listener silent;
    listen(silent.fd, 1);
    run([&] {
        std::string much(32 << 20, 'x');
        ASSERT_EQ(dial_connect(d, &silent.address, nullptr, LONG_MS), OK);
        EXPECT_EQ(dial_read(d, 30), ERR_TIMEOUT);
        EXPECT_EQ(dial_write(d, slice_make(much.data(), much.size())), OK);
        EXPECT_EQ(dial_flush(d, 30), ERR_TIMEOUT);
        ASSERT_EQ(fiber_spawn(
                      fiber_loop(), [](void *arg) { dial_cancel((struct dial *)arg); }, d),
                  OK);
        EXPECT_EQ(dial_read(d, LONG_MS), ERR_SHUTDOWN);
    });
}

TEST_P(DialTest, InputIsBounded)
{
    Listener server([](int c) { say(c, std::string(1 << 20, 'x')); });
    run([&] {
        enum err err = dial_connect(d, &server.address, nullptr, LONG_MS);
        while (err == OK) {
            err = dial_read(d, LONG_MS);
        }
        EXPECT_EQ(err, ERR_LIMIT);
        EXPECT_EQ(dial_peek(d).n, (size_t)DIAL_IN_BYTES_MAX);
    });
}

TEST_P(DialTest, InputFromBeforeTheHandshakeIsDroppedWhicheverAllocationFails)
{
    bool fired = true;
    for (uint64_t nth = 1; fired && nth < 100; nth++) {
        Listener server([&](int c) {
            say(c, "220 go on\r\n250 too early\r\n");
            serve_tls(c, {&good});
        });
        auto converse = [&] {
            struct tls_peer peer = {TLS_CHECK_NONE, false, "mx.far.test", nullptr, nullptr, 0};
            enum tls_verdict v;
            TRY(dial_connect(d, &server.address, nullptr, LONG_MS));
            TRY(dial_read(d, LONG_MS));
            TRY(dial_start_tls(d, client, &peer, LONG_MS, &v));
            return ask("?");
        };
        run([&] {
            mem_fail_nth(nth);
            enum err err = converse();
            fired = mem_fail_fired() != 0;
            mem_fail_nth(0);
            EXPECT_TRUE(err == OK ? input() == "mx.far.test" : fired) << nth;
        });
    }
    EXPECT_FALSE(fired);
}

TEST_P(DialTest, AuthoritiesVouchForChainDateAndName)
{
    struct tls_peer peer = {TLS_CHECK_PKIX, false, "mx.far.test", nullptr, nullptr, 0};
    Certificate wildcard("*.far.test", &middle);
    for (bool testing : {false, true}) {
        peer.testing = testing;
        EXPECT_EQ(verdict({&good, &middle}, peer), TLS_VERDICT_GOOD);
        EXPECT_EQ(verdict({&wildcard, &middle}, peer), TLS_VERDICT_GOOD);
        EXPECT_EQ(verdict({&good}, peer), TLS_VERDICT_UNTRUSTED);
        EXPECT_EQ(verdict({&forged, &stranger}, peer), TLS_VERDICT_UNTRUSTED);
        EXPECT_EQ(verdict({&by_a_leaf, &misnamed, &middle}, peer), TLS_VERDICT_UNTRUSTED);
        EXPECT_EQ(verdict({&expired, &middle}, peer), TLS_VERDICT_EXPIRED);
        EXPECT_EQ(verdict({&misnamed, &middle}, peer), TLS_VERDICT_OTHER_NAME);
    }
}

TEST_P(DialTest, DaneTakesTheNamedLeafWhateverItSays)
{
    for (uint8_t form = 0; form < 6; form++) {
        struct tlsa record = {3, (uint8_t)(form / 3), (uint8_t)(form % 3), {}};
        EXPECT_EQ(by_dane({&expired}, record, expired), TLS_VERDICT_GOOD);
        EXPECT_EQ(by_dane({&good, &middle, &expired}, record, expired), TLS_VERDICT_NO_TLSA_MATCH);
    }
    EXPECT_EQ(by_dane({&misnamed}, {3, 1, 1, {}}, misnamed), TLS_VERDICT_GOOD);
    EXPECT_EQ(by_dane({&good, &middle}, {1, 1, 1, {}}, good), TLS_VERDICT_NO_TLSA_MATCH);
}

TEST_P(DialTest, DanesTrustAnchorMustHaveIssuedTheChain)
{
    const struct tlsa anchor = {2, 1, 1, {}};
    Certificate of_domain("far.test", &middle);
    EXPECT_EQ(by_dane({&good, &middle}, anchor, middle), TLS_VERDICT_GOOD);
    EXPECT_EQ(by_dane({&good, &middle, &root}, anchor, middle), TLS_VERDICT_GOOD);
    EXPECT_EQ(by_dane({&good, &middle, &root}, anchor, root), TLS_VERDICT_GOOD);
    EXPECT_EQ(by_dane({&of_domain, &middle}, anchor, middle), TLS_VERDICT_GOOD);
    EXPECT_EQ(by_dane({&good, &middle}, {2, 0, 0, {}}, root), TLS_VERDICT_GOOD);
    EXPECT_EQ(by_dane({&good, &middle}, anchor, root), TLS_VERDICT_NO_TLSA_MATCH);
    EXPECT_EQ(by_dane({&forged, &middle}, anchor, middle), TLS_VERDICT_UNTRUSTED);
    EXPECT_EQ(by_dane({&expired, &middle}, anchor, middle), TLS_VERDICT_EXPIRED);
    EXPECT_EQ(by_dane({&misnamed, &middle}, anchor, middle), TLS_VERDICT_OTHER_NAME);
}

} // namespace
