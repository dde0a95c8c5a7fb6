extern "C" {
#include "proto/base/metrics_top.h"
}

#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/base/metrics.h"
}

namespace
{

METRIC_TOP(top, "top_test", "Help", "site");

std::string rendered_top()
{
    struct buf out;
    buf_init(&out, 1 << 20);
    EXPECT_EQ(OK, metrics_render(&out));
    std::string text(buf_slice(&out).p, buf_slice(&out).p + out.len);
    buf_fini(&out);
    return text.substr(std::min(text.size(), text.find("# HELP top_test")));
}

TEST(MetricsTop, any_name_makes_one_valid_series_until_it_is_replaced)
{
    const std::string long_name(300, 'x');
    const struct metric_top_value values[] = {{"a\"\\\n\xff", 1}, {long_name.c_str(), 5}, {"a\r\r\r\r", 2}};
    metric_top_set(&top, values, 3);
    EXPECT_EQ("# HELP top_test Help\n# TYPE top_test gauge\ntop_test{site=\"a????\"} 3\ntop_test{site=\"" +
                  long_name.substr(0, METRIC_TOP_NAME_BYTES - 1) + "\"} 5\n",
              rendered_top());
    metric_top_set(&top, values, 0);
    EXPECT_EQ("", rendered_top());
}

} // namespace
