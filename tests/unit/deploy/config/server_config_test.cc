extern "C" {
#include "deploy/config/server_config.h"
#include "proto/base/scope.h"
}

#include <gtest/gtest.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <cstdint>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "tests/unit/storage/kv/kv_fixture.h"

namespace
{

void save(const TempDir &dir, const char *hostname)
{
    const std::string data_dir = "data_dir=" + dir.path;
    const std::string name = std::string("hostname=") + hostname;
    const struct config_override sets[] = {{data_dir.c_str()}, {name.c_str()}};
    SCOPED_BUF(why, 4096);
    struct config c;
    ASSERT_EQ(OK, config_load(&c, nullptr, sets, 2, &why));
    server_config_note(&c);
    config_fini(&c);
}

/* Returns the host name that ctl finds for the data directory. */
std::string saved_hostname(const TempDir &dir)
{
    const struct config_options none = {};
    SCOPED_BUF(why, 4096);
    struct config c;
    if (server_config_load(&none, dir.path.c_str(), &c, &why) != OK) {
        return "cannot be loaded";
    }
    std::string hostname = c.hostname;
    config_fini(&c);
    return hostname;
}

/* Returns the masks of the queued inotify events for running.yaml. */
std::vector<uint32_t> events_read(int watch)
{
    std::vector<uint32_t> masks;
    char bytes[4096];
    const ssize_t n = read(watch, bytes, sizeof(bytes));
    for (ssize_t at = 0; at < n;) {
        struct inotify_event event;
        memcpy(&event, bytes + at, sizeof(event));
        if (event.len > 0 && strcmp(bytes + at + sizeof(event), "running.yaml") == 0) {
            masks.push_back(event.mask);
        }
        at += static_cast<ssize_t>(sizeof(event) + event.len);
    }
    return masks;
}

} // namespace

TEST(ServerConfig, AReaderNeverFindsTheFileMissingOrIncomplete)
{
    const TempDir dir;
    const int watch = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    ASSERT_GE(inotify_add_watch(watch, dir.path.c_str(), IN_CREATE | IN_MODIFY | IN_DELETE | IN_MOVE), 0);
    for (const char *hostname : {"first.example.test", "second.example.test"}) {
        save(dir, hostname);
        EXPECT_EQ(std::vector<uint32_t>{IN_MOVED_TO}, events_read(watch));
        EXPECT_EQ(hostname, saved_hostname(dir));
    }
    close(watch);
}

TEST(ServerConfig, TheDraftOfAKilledServerIsReplaced)
{
    const TempDir dir;
    std::ofstream(dir.path + "/running.yaml.new") << "hostn";
    save(dir, "first.example.test");
    EXPECT_EQ("first.example.test", saved_hostname(dir));
    EXPECT_FALSE(std::filesystem::exists(dir.path + "/running.yaml.new"));
}

TEST(ServerConfig, AFailedWriteLeavesNoOutdatedFile)
{
    const TempDir dir;
    save(dir, "first.example.test");
    std::filesystem::create_directory(dir.path + "/running.yaml.new");
    save(dir, "second.example.test");
    EXPECT_FALSE(std::filesystem::exists(dir.path + "/running.yaml"));
}
