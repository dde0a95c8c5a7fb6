#include <gtest/gtest.h>

#include <string>
#include <thread>

extern "C" {
#include "proto/base/log_out.h"
}

namespace
{

/* Returns the fields that the log writes after the error's name. */
std::string logged_origin(enum err e)
{
    char bytes[LOG_LINE_BYTES_MAX];
    const log_field field = LOG_ERR(e);
    const std::string line(bytes, log_line_make(bytes, LOG_LEVEL_WARN, "t", "m", &field, 1) - strlen("}\n"));
    return line.substr(line.find('"', line.find(err_name(e))) + 1);
}

std::string origin_field(const std::string &key, int line)
{
    return ",\"" + key + "\":\"" __FILE__ ":" + std::to_string(line) + "\"";
}

TEST(ErrOrigin, EachErrorKeepsItsOwnLine)
{
    const int line = __LINE__;
    EXPECT_EQ(ERR_HERE(ERR_CORRUPT), ERR_CORRUPT);
    EXPECT_EQ(ERR_HERE(ERR_IO), ERR_IO);
    EXPECT_EQ(ERR_HERE(ERR_PROTOCOL), ERR_PROTOCOL);
    EXPECT_EQ(logged_origin(ERR_HERE(ERR_FULL)), "");
    EXPECT_EQ(logged_origin(ERR_CORRUPT), origin_field("err_at", line + 1));
    EXPECT_EQ(logged_origin(ERR_IO), origin_field("err_at", line + 2));
    EXPECT_EQ(logged_origin(ERR_PROTOCOL), origin_field("err_at", line + 3));
}

TEST(ErrOrigin, AnErrorFromTheWireDoesNotInheritAnEarlierOrigin)
{
    (void)ERR_HERE(ERR_IO);
    EXPECT_EQ(logged_origin(err_from_wire(ERR_IO)), origin_field("err_via", __LINE__));
}

TEST(ErrOrigin, AnotherThreadHasTheOriginOnlyAfterAdoptingIt)
{
    const err_origin origin = err_origin_of(ERR_HERE(ERR_IO));
    std::thread([&] {
        EXPECT_EQ(logged_origin(ERR_IO), "");
        EXPECT_EQ(logged_origin(err_adopt(ERR_IO, origin)), origin_field("err_at", origin.line));
    }).join();
}

} // namespace
