extern "C" {
#include "deploy/config/config.h"
}

#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <string>

extern "C" {
#include "deploy/config/config_keys.h"
}

namespace
{
struct Loaded {
    struct config c;
    enum err e;
    std::string why;
};

std::string write_file(const std::string &text)
{
    char path[] = "/tmp/pb-config-XXXXXX";
    int fd = mkstemp(path);
    EXPECT_GE(fd, 0);
    EXPECT_EQ(write(fd, text.data(), text.size()), (ssize_t)text.size());
    close(fd);
    return path;
}

Loaded load(const char *yaml, std::vector<const char *> sets = {})
{
    Loaded l{};
    struct buf why;
    buf_init(&why, 1 << 20);
    std::string path = yaml == nullptr ? "" : write_file(yaml);
    std::vector<struct config_override> o;
    for (const char *s : sets) {
        o.push_back({s});
    }
    l.e = config_load(&l.c, yaml == nullptr ? nullptr : path.c_str(), o.data(), o.size(), &why);
    l.why.assign((const char *)buf_slice(&why).p, buf_slice(&why).n);
    buf_fini(&why);
    if (yaml != nullptr) {
        unlink(path.c_str());
    }
    return l;
}
} // namespace

TEST(Config, AValueThatIsNotHonouredIsWarnedOfAndTaken)
{
    const std::pair<std::vector<const char *>, const char *> cases[] = {
        {{"storage.dedupe_window=1d"}, "storage.dedupe_window: more than 15 min counts as 15 min"},
        {{"storage.sole_log=4KiB"}, "storage.sole_log: less than 1 MiB"},
        {{"relay.retry_first=5h"}, "relay.retry_first: the value is above relay.retry_max"},
        {{"relay.user=me"}, "relay.user: it has no effect without relay.smarthost"},
        {{"tls.certificate=a.pem"}, "tls.certificate: it has no effect without tls.key"},
        {{"hostname="}, "hostname: the value is not a valid host name"},
        {{"hostname=a b"}, "hostname: the value is not a valid host name"},
        {{"hostname=$(NOT_SET).test"}, "hostname: the value is not a valid host name"},
        {{"data_dir=/srv/$(NOT_SET)"}, "data_dir: the value is empty, or contains an environment variable"},
        {{"hostname=mx.example.test", "data_dir=/srv/my mail"}, ""},
        {{"milter.on_failure=accept"}, "milter.on_failure: it has no effect without milter.servers"},
        {{"auth.cache_lifetime=1h", "auth.cache_entries=0"}, "auth.cache_lifetime: it has no effect without"},
        {{"storage.dedupe_window=10min", "relay.lifetime=1h", "relay.smarthost=a.test", "relay.tls=may"}, ""},
    };
    for (const auto &[sets, warning] : cases) {
        Loaded l = load(nullptr, sets);
        ASSERT_EQ(l.e, OK) << l.why;
        EXPECT_EQ(l.why.rfind(warning, 0), 0u) << l.why;
        EXPECT_EQ(l.why.empty(), warning[0] == '\0') << l.why;
        config_fini(&l.c);
    }
}

TEST(Config, DefaultsAreComplete)
{
    Loaded l = load(nullptr);
    ASSERT_EQ(l.e, OK) << l.why;
    EXPECT_EQ(l.c.storage_shards, 64u);
    EXPECT_EQ(l.c.message_bytes_max, 50u << 20);
    EXPECT_EQ(l.c.imap_idle_ms, 30u * 60 * 1000);
    EXPECT_STREQ(l.c.imap_listen, "127.0.0.1:2143");
    EXPECT_FALSE(l.c.insecure_auth);
    config_fini(&l.c);
}

TEST(Config, FileTakesNestedAndDottedKeys)
{
    Loaded l = load("# comment\nhostname: mx.example.test\nimap:\n  listen: 127.0.0.1:1143\n  idle_timeout: 45 min\n"
                    "storage.shards: 8\nstorage:\n  map_size: 2 GiB\nauth.insecure: true\n");
    ASSERT_EQ(l.e, OK) << l.why;
    EXPECT_STREQ(l.c.hostname, "mx.example.test");
    EXPECT_STREQ(l.c.imap_listen, "127.0.0.1:1143");
    EXPECT_EQ(l.c.imap_idle_ms, 45u * 60 * 1000);
    EXPECT_EQ(l.c.storage_shards, 8u);
    EXPECT_EQ(l.c.storage_map_bytes, 2ull << 30);
    EXPECT_TRUE(l.c.insecure_auth);
    config_fini(&l.c);
}

TEST(Config, UnknownKeyNamesFileAndLine)
{
    Loaded l = load("hostname: a\nimap:\n  lissten: x\n");
    EXPECT_EQ(l.e, ERR_INVAL);
    EXPECT_NE(l.why.find(":3: unknown key 'imap.lissten'"), std::string::npos) << l.why;
}

TEST(Config, BadValueNamesTheAllowedRange)
{
    Loaded l = load("storage.shards: 0\n");
    EXPECT_EQ(l.e, ERR_INVAL);
    EXPECT_NE(l.why.find(":1: bad value '0' for storage.shards: the value must be 1 to 4096"), std::string::npos)
        << l.why;
    l = load(nullptr, {"frontend.io_backend=kqueue"});
    EXPECT_EQ(l.e, ERR_INVAL);
    EXPECT_NE(l.why.find("one of auto|io_uring|epoll"), std::string::npos) << l.why;
    l = load(nullptr, {"imap.idle_timeout=20"});
    EXPECT_EQ(l.e, ERR_INVAL) << "a duration needs a unit";
}

TEST(Config, EveryProblemIsReportedAtOnce)
{
    Loaded l = load("a: 1\nb: 2\nstorage.readers: many\n", {"nonsense"});
    EXPECT_EQ(l.e, ERR_INVAL);
    EXPECT_EQ(std::count(l.why.begin(), l.why.end(), '\n'), 4) << l.why;
}

TEST(Config, BrokenYamlIsRefusedWithItsLine)
{
    Loaded l = load("hostname: a\n  bad: [\n");
    EXPECT_EQ(l.e, ERR_INVAL);
    EXPECT_NE(l.why.find(":2"), std::string::npos) << l.why;
    l = load("hostname: a\nimap:\n\tlisten: x\n");
    EXPECT_NE(l.why.find(":3: "), std::string::npos) << l.why;
    EXPECT_NE(l.why.find("a tab?"), std::string::npos) << l.why;
    l = load("# a\u00a0comment\nhostname:\u00a0a\nimap.listen: x\n");
    EXPECT_NE(l.why.find(":2: the line contains a no-break space"), std::string::npos) << l.why;
    l = load("imap.listen: *:143\n");
    EXPECT_NE(l.why.find("begins with * needs quotes"), std::string::npos) << l.why;
    l = load("hostname: m\xfcller.test\n"); /* Latin-1 */
    EXPECT_NE(l.why.find("octet 12: save the file as UTF-8"), std::string::npos) << l.why;
    EXPECT_EQ(load("- a\n").e, ERR_INVAL);
    EXPECT_EQ(load("justtext\n").e, ERR_INVAL);
}

TEST(Config, AKeyThatStandsTwiceIsRefusedWithBothLines)
{
    Loaded l = load("imap.listen: 127.0.0.1:1\nhostname: a\nimap:\n  listen: 127.0.0.1:2\n");
    EXPECT_EQ(l.e, ERR_INVAL);
    EXPECT_NE(l.why.find(":4: imap.listen is set twice, first in line 1"), std::string::npos) << l.why;
}

TEST(Config, EveryKeyIsRefusedOutsideItsRangeAndTakenAtItsEnds)
{
    for (size_t i = 0; i < config_keys_n; i++) {
        const struct config_key *k = &config_keys[i];
        if (k->kind != CONFIG_U64 && k->kind != CONFIG_BYTES && k->kind != CONFIG_MS) {
            continue;
        }
        const char *unit = k->kind == CONFIG_MS ? " ms" : "";
        auto with = [&](uint64_t v) {
            std::string set = std::string(k->key) + "=" + std::to_string(v) + unit;
            Loaded l = load(nullptr, {set.c_str()});
            if (l.e == OK) {
                config_fini(&l.c);
            }
            EXPECT_TRUE(l.e == OK || !l.why.empty()) << set;
            return l.e;
        };
        EXPECT_EQ(with(k->min), OK) << k->key;
        EXPECT_EQ(with(k->max), OK) << k->key;
        EXPECT_EQ(with(k->max + 1), ERR_INVAL) << k->key;
        if (k->min > 0) {
            EXPECT_EQ(with(k->min - 1), ERR_INVAL) << k->key;
        }
    }
}

TEST(Config, SizesAreParsedAsTheFileHasThem)
{
    uint64_t v = 0;
    EXPECT_EQ(config_bytes_parse("1000000000", &v), OK);
    EXPECT_EQ(v, 1000000000u);
    EXPECT_EQ(config_bytes_parse("5GiB", &v), OK);
    EXPECT_EQ(v, 5ull << 30);
    EXPECT_EQ(config_bytes_parse("64\u00a0MiB", &v), OK) << "a no-break space";
    EXPECT_EQ(v, 64u << 20);
    for (const char *bad : {"", "x", "-1", "5 GB", "1.5 GiB", "99999999999999999999", "17000000 TiB", "1 GiB "}) {
        EXPECT_EQ(config_bytes_parse(bad, &v), ERR_INVAL) << bad;
    }
}

TEST(Config, EnvironmentBeatsFileAndSetBeatsEnvironment)
{
    setenv("PILLARBOX_IMAP_LISTEN", "127.0.0.1:1", 1);
    setenv("PILLARBOX_POP3_LISTEN", "127.0.0.1:2", 1);
    Loaded l = load("imap.listen: 127.0.0.1:9\n", {"pop3.listen=127.0.0.1:3"});
    unsetenv("PILLARBOX_IMAP_LISTEN");
    unsetenv("PILLARBOX_POP3_LISTEN");
    ASSERT_EQ(l.e, OK) << l.why;
    EXPECT_STREQ(l.c.imap_listen, "127.0.0.1:1");
    EXPECT_STREQ(l.c.pop3_listen, "127.0.0.1:3");
    config_fini(&l.c);
}

TEST(Config, AnEmptyVariableEmptiesATextAndLeavesAnyOtherValue)
{
    const char *const variables[] = {"PILLARBOX_IMAP_LISTEN", "PILLARBOX_STORAGE_SHARDS", "PILLARBOX_AUTH_INSECURE",
                                     "PILLARBOX_LOG_LEVEL"};
    for (const char *name : variables) {
        setenv(name, "", 1);
    }
    Loaded l = load("storage.shards: 7\n");
    for (const char *name : variables) {
        unsetenv(name);
    }
    ASSERT_EQ(l.e, OK) << l.why;
    EXPECT_STREQ(l.c.imap_listen, "");
    EXPECT_EQ(l.c.storage_shards, 7u);
    EXPECT_FALSE(l.c.insecure_auth);
    EXPECT_STREQ(l.c.log_level, "info");
    config_fini(&l.c);
}

TEST(Config, WhatIsPrintedLoadsAgainToTheSame)
{
    Loaded a = load(nullptr, {"imap.idle_timeout=31 min", "storage.map_size=1536 MiB", "hostname=x\"\\ \t#:y.test"});
    ASSERT_EQ(a.e, OK) << a.why;
    struct buf out;
    buf_init(&out, 1 << 20);
    ASSERT_EQ(config_print(&a.c, &out), OK);
    std::string text((const char *)buf_slice(&out).p, buf_slice(&out).n);
    Loaded b = load(text.c_str());
    ASSERT_EQ(b.e, OK) << b.why;
    EXPECT_EQ(b.c.imap_idle_ms, a.c.imap_idle_ms);
    EXPECT_EQ(b.c.storage_map_bytes, a.c.storage_map_bytes);
    EXPECT_STREQ(b.c.hostname, "x\"\\ \t#:y.test");
    struct buf again;
    buf_init(&again, 1 << 20);
    ASSERT_EQ(config_print(&b.c, &again), OK);
    EXPECT_TRUE(slice_eq(buf_slice(&out), buf_slice(&again)));
    buf_fini(&out);
    buf_fini(&again);
    config_fini(&a.c);
    config_fini(&b.c);
}

/* As people write YAML. */
TEST(Config, NullsOfAnySpellingEmptyTextsAndLeaveDefaults)
{
    Loaded l =
        load("tls:\n#  certificate: a.pem\n#  key: a.key\nauth: ~\nhostname: a\npop3.listen: ~\nimap:\n  listen:\n"
             "  idle_timeout: null\nlmtp.listen: \"~\"\n");
    ASSERT_EQ(l.e, OK) << l.why;
    EXPECT_STREQ(l.c.tls_certificate, "");
    EXPECT_STREQ(l.c.pop3_listen, "");
    EXPECT_STREQ(l.c.imap_listen, "");
    EXPECT_STREQ(l.c.lmtp_listen, "~");
    EXPECT_EQ(l.c.imap_idle_ms, 30u * 60 * 1000);
    config_fini(&l.c);
    l = load("tsl:\n");
    EXPECT_EQ(l.e, ERR_INVAL);
    EXPECT_NE(l.why.find("unknown key 'tsl'"), std::string::npos) << l.why;
}

TEST(Config, WordsAreTakenInAnyCase)
{
    for (const char *yes : {"True", "TRUE", "yes", "On"}) {
        Loaded l =
            load((std::string("auth.insecure: ") + yes + "\nlog_level: INFO\nfrontend.io_backend: Epoll\n").c_str());
        ASSERT_EQ(l.e, OK) << l.why;
        EXPECT_TRUE(l.c.insecure_auth);
        EXPECT_STREQ(l.c.log_level, "info");
        EXPECT_STREQ(l.c.io_backend, "epoll");
        config_fini(&l.c);
    }
    EXPECT_EQ(load("log_level: inf\n").e, ERR_INVAL);
    EXPECT_EQ(load("log_level: \"\"\n").e, ERR_INVAL);
    EXPECT_EQ(load("auth.insecure: 1\n").e, ERR_INVAL);
}

/* An empty file may mean that a volume was not mounted. */
TEST(Config, AnEmptyFileIsRefusedAndOneWithoutASettingIsSaidToBe)
{
    Loaded l = load("");
    EXPECT_EQ(l.e, ERR_INVAL);
    EXPECT_NE(l.why.find("the file is empty"), std::string::npos) << l.why;
    for (const char *nothing : {"\n", "# hostname: a\n", "---\n", "{}\n", "tls:\n"}) {
        l = load(nothing);
        ASSERT_EQ(l.e, OK) << l.why;
        EXPECT_NE(l.why.find("sets nothing"), std::string::npos) << nothing;
        config_fini(&l.c);
    }
    l = load("smtp.listen:\n");
    ASSERT_EQ(l.e, OK);
    EXPECT_EQ(l.why, "");
    config_fini(&l.c);
    struct config c;
    struct buf why;
    buf_init(&why, 4096);
    EXPECT_EQ(config_load(&c, "/tmp", nullptr, 0, &why), ERR_INVAL);
    EXPECT_NE(std::string((const char *)buf_slice(&why).p, why.len).find("a folder is there"), std::string::npos);
    buf_fini(&why);
}

TEST(Config, AValueMayNameVariables)
{
    setenv("STORAGE_NAME", "x-$(STORAGE_NAME)", 1);
    setenv("PILLARBOX_CLUSTER_PEER_ADDRESS", "$(STORAGE_NAME)", 1);
    Loaded l = load("cluster.seeds: tcp://$(STORAGE_NAME)-0.$(STORAGE_NAME):2100\n"
                    "reports.organization: $(NOT_SET) $() $STORAGE_NAME $(STORAGE_NAME\n");
    unsetenv("STORAGE_NAME");
    unsetenv("PILLARBOX_CLUSTER_PEER_ADDRESS");
    ASSERT_EQ(l.e, OK) << l.why;
    EXPECT_STREQ(l.c.cluster_seeds, "tcp://x-$(STORAGE_NAME)-0.x-$(STORAGE_NAME):2100");
    EXPECT_STREQ(l.c.cluster_peer_address, "x-$(STORAGE_NAME)");
    EXPECT_STREQ(l.c.reports_organization, "$(NOT_SET) $() $STORAGE_NAME $(STORAGE_NAME");
    config_fini(&l.c);
}

TEST(Config, AMisspeltVariableIsNamed)
{
    setenv("PILLARBOX_IMAP_LISTN", "x", 1);
    setenv("PILLARBOX_SERVICE_HOST", "10.0.0.1", 1); /* Kubernetes sets these */
    setenv("PILLARBOX_FRONTEND_PORT_25_TCP_ADDR", "10.0.0.1", 1);
    Loaded l = load(nullptr);
    unsetenv("PILLARBOX_IMAP_LISTN");
    unsetenv("PILLARBOX_SERVICE_HOST");
    unsetenv("PILLARBOX_FRONTEND_PORT_25_TCP_ADDR");
    ASSERT_EQ(l.e, OK);
    EXPECT_NE(l.why.find("PILLARBOX_IMAP_LISTN "), std::string::npos) << l.why;
    EXPECT_EQ(std::count(l.why.begin(), l.why.end(), '\n'), 1) << l.why;
    config_fini(&l.c);
}
