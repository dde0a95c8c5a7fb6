extern "C" {
#include "proto/message/cut.h"
}

#include <gtest/gtest.h>

#include <string>

TEST(Cut, a_header_ends_between_characters_and_encoded_words)
{
    const std::string pieces[] = {"a", "=", "€", " ", "=?utf-8?b?0L7Qvg==?=", "\r", "\n", " ", "=?utf-8?q?x_y?=", "😀"};
    std::string whole;
    for (const std::string &piece : pieces) {
        whole += piece;
    }
    size_t before = 0;
    for (const std::string &piece : pieces) {
        for (size_t more = 0; more < piece.size(); more++) {
            EXPECT_EQ(before, msg_cut_header(slice_str(whole.c_str()), before + more).n);
        }
        before += piece.size();
    }
    EXPECT_EQ(whole.size(), msg_cut_header(slice_str(whole.c_str()), whole.size()).n);
}
