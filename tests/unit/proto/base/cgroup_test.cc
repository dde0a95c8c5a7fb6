extern "C" {
#include "proto/base/cgroup.h"
}

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace
{

class Cgroup : public ::testing::Test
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
        return cgroup_memory_bytes({slice_str(membership), mount.c_str()});
    }
    uint64_t cpus(const char *membership) const
    {
        return cgroup_cpus({slice_str(membership), mount.c_str()});
    }

    std::string mount = testing::TempDir() + "pb-cgroups-XXXXXX";
};

TEST_F(Cgroup, TheLowestOfAGroupAndItsParentsCounts)
{
    put("/system.slice/memory.max", "2000");
    put("/system.slice/pillarbox.service/memory.max", "max");
    put("/system.slice/other.service/memory.max", "1000");
    EXPECT_EQ(limit("0::/system.slice/pillarbox.service\n"), 2000u);
    EXPECT_EQ(limit("0::/system.slice/other.service\n"), 1000u);
    EXPECT_EQ(limit("0::/\n"), UINT64_MAX);
}

TEST_F(Cgroup, AContainerHasItsGroupAsTheRoot)
{
    put("/memory/memory.limit_in_bytes", "3000");
    EXPECT_EQ(limit("5:pids:/\n4:memory:/kubepods/pod1/a:b\n0::/\n"), 3000u);
    put("/memory.max", "4000");
    EXPECT_EQ(limit("0::/\n"), 4000u);
}

TEST_F(Cgroup, OtherTextIsNoLimit)
{
    put("/a/memory.max", "");
    for (const char *membership : {"", "\n", ":", "0::/a", "memory", "4:memory"}) {
        EXPECT_EQ(limit(membership), UINT64_MAX) << membership;
    }
}

TEST_F(Cgroup, ACpuQuotaIsRoundedUpAndAppliesToChildren)
{
    put("/pods/cpu.max", "250000 100000");
    put("/pods/a/cpu.max", "max 100000");
    put("/pods/b/cpu.max", "5000 100000");
    put("/broken/cpu.max", "5000 0");
    EXPECT_EQ(cpus("0::/pods/a\n"), 3u);
    EXPECT_EQ(cpus("0::/pods/b\n"), 1u);
    EXPECT_EQ(cpus("0::/broken\n"), UINT64_MAX);
    EXPECT_EQ(cpus("0::/\n"), UINT64_MAX);
}

TEST_F(Cgroup, Version1HasItsQuotaInASharedHierarchy)
{
    put("/cpu/pods/cpu.cfs_quota_us", "100000");
    put("/cpu/pods/cpu.cfs_period_us", "50000");
    put("/cpu/pods/a/cpu.cfs_quota_us", "-1");
    put("/cpu/pods/a/cpu.cfs_period_us", "100000");
    EXPECT_EQ(cpus("3:cpuset:/\n2:cpu,cpuacct:/pods/a\n0::/\n"), 2u);
    EXPECT_EQ(cpus("3:cpuset:/pods/a\n2:cpuacct,cpu:/\n"), UINT64_MAX);
}

} // namespace
