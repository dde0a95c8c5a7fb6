#include <gtest/gtest.h>

#include <random>

extern "C" {
#include "frontend/sieve/syntax/syntax.h"
#include "proto/base/scope.h"
}

#include "tests/unit/frontend/sieve/sieve_rig.h"

namespace
{

// The tree in a spelling of the test's own, without places.
std::string outline(const sieve_node *node)
{
    std::string out;
    for (; node != nullptr; node = node->next) {
        out += SieveRig::text(node->name);
        for (const sieve_word *word = node->words; word != nullptr; word = word->next) {
            out += word->kind == SIEVE_WORD_TAG ? " :" + SieveRig::text(word->tag) : "";
            out += word->kind == SIEVE_WORD_NUMBER ? " " + std::to_string(word->number) : "";
            out += word->kind == SIEVE_WORD_LIST ? " list" : "";
            for (const sieve_literal *literal = word->strings; literal != nullptr; literal = literal->next) {
                out += "<" + SieveRig::text(literal->text) + ">";
            }
        }
        out += node->tests == nullptr ? "" : (node->has_test_list ? "((" : "(") + outline(node->tests) + ")";
        out += node->has_block ? "{" + outline(node->block) + "}" : ";";
    }
    return out;
}

// The outline, or the problem. The script has a block of its own, so that a read behind its end is noticed.
std::string parsed(const std::string &script, std::string *out_printed = nullptr)
{
    SCOPED_ARENA(tree, 64 << 20);
    SCOPED_BUF(printed, 64 << 20);
    std::vector<char> bytes(script.begin(), script.end());
    sieve_node *commands = nullptr;
    sieve_problem problem = {};
    enum err err = sieve_parse(
        slice_make(bytes.data(), bytes.size()), [] {}, &tree, &commands, &problem);
    if (err != OK) {
        EXPECT_EQ(err, ERR_INVAL);
        return std::to_string(problem.line) + ":" + std::to_string(problem.column) + ": " + problem.text;
    }
    if (out_printed != nullptr) {
        EXPECT_EQ(sieve_print(commands, &printed), OK);
        *out_printed = SieveRig::text(buf_slice(&printed));
    }
    return outline(commands);
}

// Writes a random script in a random spelling, and beside it the outline that it must have.
struct Author {
    std::mt19937 random;
    std::string script, expected;

    size_t below(size_t n)
    {
        return random() % n;
    }
    const char *line_end()
    {
        return below(2) ? "\n" : "\r\n";
    }
    void token(const std::string &text)
    {
        static const char *const gaps[] = {" ", "\t", "\n", "\r\n", " # \"c\" /*\n", "/* ; \" * / **/", "  "};
        script += gaps[below(std::size(gaps))] + text;
    }
    std::string name()
    {
        static const char *const names[] = {"a", "If", "_x1", "text", "k", "header"};
        return names[below(std::size(names))];
    }
    std::string line()
    {
        static const char *const bits[] = {"a", "\"", "\\", ".", "#", "/*", "\xc3\xa4", "${x}", " ", "\xff", "text:"};
        std::string text;
        for (size_t n = below(5); n > 0; n--) {
            text += bits[below(std::size(bits))];
        }
        return text;
    }
    void string()
    {
        bool multi_line = below(3) == 0;
        token(multi_line ? std::string("text: ") + line_end() : "\"");
        expected += "<";
        for (size_t n = below(3); n > 0; n--) {
            std::string text = line();
            script += multi_line && text[0] == '.' ? "." : "";
            for (char c : text) {
                script += !multi_line && (c == '"' || c == '\\' || below(9) == 0) ? "\\" : "";
                script += c;
            }
            bool ends = multi_line || below(3) == 0;
            script += ends ? line_end() : "";
            expected += text + (ends ? "\r\n" : "");
        }
        script += multi_line ? std::string(".") + line_end() : "\"";
        expected += ">";
    }
    void word()
    {
        size_t kind = below(4);
        if (kind == 0) {
            std::string tag = ":" + name();
            token(tag);
            expected += " " + tag;
        } else if (kind == 1) {
            uint64_t number = below(3) * 1024 + below(2);
            size_t unit = below(4);
            token(std::to_string(number) + std::string(" kMg").substr(unit, 1));
            expected += " " + std::to_string(number << (10 * unit));
        } else if (kind == 2) {
            string();
        } else {
            expected += " list";
            for (size_t i = 0, n = 1 + below(3); i < n; i++) {
                token(i == 0 ? "[" : ",");
                string();
            }
            token("]");
        }
    }
    void call(int depth)
    {
        std::string called = name();
        token(called);
        expected += called;
        for (size_t n = below(4); n > 0; n--) {
            word();
        }
        size_t kind = depth > 3 ? 0 : below(4);
        if (kind < 2) {
            return;
        }
        expected += kind == 2 ? "(" : "((";
        for (size_t i = 0, n = kind == 2 ? 1 : 1 + below(3); i < n; i++) {
            token(kind == 2 ? "" : i == 0 ? "(" : ",");
            call(depth + 1);
            expected += ";";
        }
        token(kind == 2 ? "" : ")");
        expected += ")";
    }
    void commands(int depth)
    {
        for (size_t n = below(4); n > 0; n--) {
            call(depth);
            bool block = depth < 3 && below(3) == 0;
            token(block ? "{" : ";");
            expected += block ? "{" : ";";
            if (block) {
                commands(depth + 1);
                token("}");
                expected += "}";
            }
        }
    }
};

Author random_script(unsigned seed)
{
    Author author;
    author.random.seed(seed);
    author.commands(0);
    return author;
}

TEST(SieveSyntax, EverySpellingOfATreeParsesToIt)
{
    for (unsigned seed = 0; seed < 300; seed++) {
        Author author = random_script(seed);
        ASSERT_EQ(parsed(author.script), author.expected) << "seed " << seed << "\n" << author.script;
    }
}

TEST(SieveSyntax, WhatIsPrintedParsesToTheSameTreeAndPrintsTheSame)
{
    for (unsigned seed = 1000; seed < 1200; seed++) {
        Author author = random_script(seed);
        std::string printed, again;
        parsed(author.script, &printed);
        ASSERT_EQ(parsed(printed, &again), author.expected) << "seed " << seed << "\n" << printed;
        ASSERT_EQ(again, printed) << "seed " << seed;
    }
}

TEST(SieveSyntax, ACutOrDamagedScriptHasAProblemOrSurvivesPrinting)
{
    const std::string whole = "if a :b 1K [\"c\\\"\", \"d\"] (e, f) { /* g */ h text: # i\r\n..j\n.\n; } # k";
    std::vector<std::string> scripts;
    for (size_t at = 0; at < whole.size(); at++) {
        scripts.push_back(whole.substr(0, at));
        for (char c : std::string("\"\\\r\n.{\0\xff", 8)) {
            scripts.push_back(std::string(whole).replace(at, 1, 1, c));
        }
    }
    for (const std::string &script : scripts) {
        std::string printed;
        std::string tree = parsed(script, &printed);
        if (tree.empty() || !isdigit(tree[0])) {
            ASSERT_EQ(parsed(printed), tree) << script;
        }
    }
}

TEST(SieveSyntax, ReadsWhatEditorsWrite)
{
    EXPECT_EQ(parsed(""), "");
    EXPECT_EQ(parsed("\xef\xbb\xbfkeep; # no line end"), "keep;");
    EXPECT_EQ(parsed("a TEXT:#c\n.x\n..\n\n.\n;"), "a<.x\r\n.\r\n\r\n>;");
    EXPECT_EQ(parsed("a 18446744073709551615 17179869183G;"), "a 18446744073709551615 18446744072635809792;");
}

TEST(SieveSyntax, PrintsInTheUsualLayout)
{
    std::string printed;
    parsed("if anyof(size:over 2048,not a[\"x\\\\\",\"y\"]){b\"\\\"\";}", &printed);
    EXPECT_EQ(printed, "if anyof (size :over 2K, not a [\"x\\\\\", \"y\"]) {\r\n    b \"\\\"\";\r\n}\r\n");
}

TEST(SieveSyntax, AProblemNamesItsLineAndItsColumnInCharacters)
{
    EXPECT_EQ(parsed("a;\r\nb \"\xc3\xa4\xc3\xb6\" = 1;"), "2:8: unexpected character \"=\"");
    EXPECT_EQ(parsed("a \"x\ny;"), "1:3: the string that begins here has no closing quote");
    EXPECT_EQ(parsed("a; /*/"), "1:4: the comment that begins here has no end");
    EXPECT_EQ(parsed("a; # b\rc;\r"), "1:4: a line of this comment ends in CR alone; lines must end in CRLF or LF");
    EXPECT_EQ(parsed("a text: x\n.\n;"), "1:3: the text must begin on the line after \"text:\"");
    EXPECT_EQ(parsed("a text:\n. \n;"), "1:3: the text that begins here does not end with a line that has only a dot");
    EXPECT_EQ(parsed("a {\n b {\n}"), "1:3: the block that begins here has no \"}\"");
    EXPECT_EQ(parsed("a;\n}"), "2:1: expected a command, but found \"}\"");
    EXPECT_EQ(parsed("a"), "1:2: expected \";\" or \"{\", but found the end of the script");
    EXPECT_EQ(parsed("a [];"), "1:4: expected a string, but found \"]\"");
    EXPECT_EQ(parsed("a (b,);"), "1:6: expected a test, but found \")\"");
    EXPECT_EQ(parsed("a 17179869184G;"), "1:3: the number is too large");
    EXPECT_EQ(parsed("a 1MB;"), "1:3: a number can only be followed by K, M or G");
    EXPECT_EQ(parsed("a : b;"), "1:3: the name of a tag must follow the colon");
    EXPECT_EQ(parsed(std::string("a \"\0\";", 6)), "1:3: a string cannot hold a NUL byte");
    EXPECT_EQ(parsed("\x1b"), "1:1: unexpected byte 0x1b");
}

TEST(SieveSyntax, NestingIsBounded)
{
    for (const char *opening : {"a{", "a ", "a("}) {
        std::string script;
        for (int i = 0; i < 100000; i++) {
            script += opening;
        }
        EXPECT_EQ(parsed(script), "1:131: blocks and tests are nested more than 64 deep");
    }
}

} // namespace
