extern "C" {
#include "deploy/config/memory_limit.h"
}

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace
{

class MemoryLimit : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_NE(mkdtemp(mount.data()), nullptr);
    }
    void TearDown() override
    {
        std::filesystem::remove_all(mount);
    }
    void put(const std::string &name, const char *text) const
    {
        const std::filesystem::path path = mount + name;
        std::filesystem::create_directories(path.parent_path());
        std::ofstream(path) << text << "\n";
    }
    uint64_t limit(const char *membership) const
    {
        return memory_limit_of_cgroups(slice_str(membership), mount.c_str());
    }

    std::string mount = testing::TempDir() + "pb-cgroups-XXXXXX";
};

TEST_F(MemoryLimit, TheLowestOfAGroupAndItsParentsCounts)
{
    put("/system.slice/memory.max", "2000");
    put("/system.slice/pillarbox.service/memory.max", "max");
    put("/system.slice/other.service/memory.max", "1000");
    EXPECT_EQ(limit("0::/system.slice/pillarbox.service\n"), 2000u);
    EXPECT_EQ(limit("0::/system.slice/other.service\n"), 1000u);
    EXPECT_EQ(limit("0::/\n"), UINT64_MAX);
}

TEST_F(MemoryLimit, AContainerHasItsGroupAsTheRoot)
{
    put("/memory/memory.limit_in_bytes", "3000");
    EXPECT_EQ(limit("5:pids:/\n4:memory:/kubepods/pod1/a:b\n0::/\n"), 3000u);
    put("/memory.max", "4000");
    EXPECT_EQ(limit("0::/\n"), 4000u);
}

TEST_F(MemoryLimit, OtherTextIsNoLimit)
{
    put("/a/memory.max", "");
    for (const char *membership : {"", "\n", ":", "0::/a", "memory", "4:memory"}) {
        EXPECT_EQ(limit(membership), UINT64_MAX) << membership;
    }
}

} // namespace
