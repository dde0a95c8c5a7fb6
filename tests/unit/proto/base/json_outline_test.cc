#include <gtest/gtest.h>
#include <jansson.h>

extern "C" {
#include "proto/base/json_outline.h"
}

namespace
{

json_outline outline(const std::string &text)
{
    return json_outline_of(slice_make(text.data(), text.size()));
}

std::map<void *, size_t> blocks;

void *counting_alloc(size_t n)
{
    void *p = malloc(n);
    blocks[p] = std::max<size_t>(32, (n + 8 + 15) / 16 * 16); /* as glibc rounds */
    return p;
}

void counting_free(void *p)
{
    blocks.erase(p);
    free(p);
}

size_t jansson_bytes(const std::string &text)
{
    json_set_alloc_funcs(counting_alloc, counting_free);
    json_t *parsed = json_loadb(text.data(), text.size(), 0, nullptr);
    EXPECT_NE(parsed, nullptr);
    size_t bytes = 0;
    for (const auto &block : blocks) {
        bytes += block.second;
    }
    json_decref(parsed);
    json_set_alloc_funcs(malloc, free);
    return bytes;
}

} // namespace

TEST(JsonOutline, TheEstimateIsNearWhatJanssonTakes)
{
    for (const char *value : {"{}", "[]", "\"\"", "0", "1234567", R"({"user":"ann@example.test","quota_bytes":1})"}) {
        std::string text = "[";
        for (int i = 0; i < 1000; i++) {
            text += std::string(value) + ",";
        }
        text += "0]";
        const size_t taken = jansson_bytes(text);
        EXPECT_GE(outline(text).tree_bytes, taken * 9 / 10) << value;
        EXPECT_LE(outline(text).tree_bytes, taken * 3 / 2) << value;
    }
}

TEST(JsonOutline, StringsHaveNeitherDepthNorValues)
{
    EXPECT_EQ(outline(R"({"a":"[[\"{{,1"})").depth, 1U);
    EXPECT_EQ(outline(R"({"a":"[[\"{{,1"})").tree_bytes, outline(R"({"a":"12345678"})").tree_bytes);
    EXPECT_EQ(outline("]]][[[]]][").depth, 3U);
    EXPECT_EQ(outline("\"\\").depth, 0U);
}
