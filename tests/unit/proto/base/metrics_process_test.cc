extern "C" {
#include "proto/base/metrics_process.h"
}

#include <gtest/gtest.h>

#include <ctime>
#include <string>
#include <vector>

extern "C" {
#include "proto/base/scope.h"
}

namespace
{

double value_of(const std::string &name)
{
    SCOPED_BUF(b, 4096);
    EXPECT_EQ(metrics_process_render(&b), OK);
    std::string text(reinterpret_cast<const char *>(buf_slice(&b).p), buf_slice(&b).n);
    size_t at = text.find("\n" + name + " ");
    return at == std::string::npos ? -1 : std::stod(text.substr(at + name.size() + 2));
}

} // namespace

TEST(MetricsProcess, ProcessorTimeIsTheSystemsInSeconds)
{
    double before = static_cast<double>(clock()) / CLOCKS_PER_SEC;
    double shown = value_of("process_cpu_seconds_total");
    double after = static_cast<double>(clock()) / CLOCKS_PER_SEC;
    EXPECT_GE(shown, before - 0.02);
    EXPECT_LE(shown, after + 0.02);
}

TEST(MetricsProcess, ResidentMemoryGrowsByWhatIsTouched)
{
    const size_t bytes = 64 << 20;
    double before = value_of("process_resident_memory_bytes");
    std::vector<char> touched(bytes, 'x');
    double grown = value_of("process_resident_memory_bytes") - before;
    EXPECT_GT(grown, bytes * 0.5);
    EXPECT_LT(grown, bytes * 10.0); /* sanitizers keep shadows of it */
    EXPECT_EQ(touched.back(), 'x');
}

TEST(MetricsProcess, TheStartIsInSecondsSince1970)
{
    double age = static_cast<double>(time(nullptr)) - value_of("process_start_time_seconds");
    EXPECT_GE(age, -1);
    EXPECT_LT(age, 3600);
}
