extern "C" {
#include "deploy/config/config_edit.h"
}

#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/base/mem.h"
}

namespace
{

struct Edited {
    enum err err;
    std::string text;
};

Edited edit(const std::string &text, const char *key, const char *value, uint64_t failing_allocation = 0)
{
    struct buf b;
    buf_init(&b, 4096);
    EXPECT_EQ(buf_append(&b, text.data(), text.size()), OK);
    mem_fail_nth(failing_allocation);
    Edited out = {config_edit(&b, key, value), ""};
    mem_fail_nth(0);
    out.text.assign(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
    buf_fini(&b);
    return out;
}

TEST(ConfigEdit, OnlyTheValueChanges)
{
    const std::pair<const char *, const char *> cases[] = {
        {"tls.key: old # mine\n", "tls.key: \"new\" # mine\n"},
        {"# größer €\ntls:\n  more: ä\n  key: 'old'\n\nkey: x\n",
         "# größer €\ntls:\n  more: ä\n  key: \"new\"\n\nkey: x\n"},
        {"\xef\xbb\xbf# ü\r\na: b\r\ntls.key: old\r\n", "\xef\xbb\xbf# ü\r\na: b\r\ntls.key: \"new\"\r\n"},
        {"tls.key:\na: b\n", "tls.key: \"new\"\na: b\n"},
        {"tls:\n  key:   # none yet\n", "tls:\n  key: \"new\"   # none yet\n"},
        {"tls.key: >-\n  old\n\na: b\n", "tls.key: \"new\"\n\na: b\n"},
        {"tls: {more: x, key: old}\n", "tls: {more: x, key: \"new\"}\n"},
        {"tls.key: new\n", "tls.key: new\n"},
    };
    for (const auto &[before, after] : cases) {
        EXPECT_EQ(edit(before, "tls.key", "new").text, after);
    }
}

TEST(ConfigEdit, ANewKeyBecomesTheLastLine)
{
    for (const std::string before :
         {"# tls.key: old\n", "a: tls.key\ncluster:\n  key: x\n", "tls:\n  more: x\n", "tls:\n"}) {
        EXPECT_EQ(edit(before, "tls.key", "new").text, before + "tls.key: \"new\"\n");
    }
    EXPECT_EQ(edit("a: b", "c", "\"\n#\\").text, "a: b\nc: \"\\\"\\x0a#\\\\\"\n");
}

TEST(ConfigEdit, WhatCannotBeChangedStaysAsItIs)
{
    for (const std::string before : {"{\"a\": \"b\"}\n", "a: b\n...\n", "  a: b\n", "a: [\n"}) {
        Edited out = edit(before, "tls.key", "new");
        EXPECT_EQ(out.err, ERR_INVAL) << before;
        EXPECT_EQ(out.text, before);
    }
    Edited out = edit("a: b\n", "a", "c", 1);
    EXPECT_EQ(out.err, ERR_NOMEM);
    EXPECT_EQ(out.text, "a: b\n");
}

} // namespace
