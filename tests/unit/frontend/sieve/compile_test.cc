#include <gtest/gtest.h>

#include "tests/unit/frontend/sieve/sieve_rig.h"

namespace
{

// The problem of a script whose first line requires everything.
std::string problem_with_all(const std::string &script)
{
    return SieveRig::problem_of(SieveRig::require_all() + "\n" + script);
}

TEST(SieveCompile, RequireComesFirstAndNamesWhatIsThere)
{
    EXPECT_EQ(SieveRig::problem_of("require \"copy\"; REQUIRE [\"copy\", \"fileinto\"]; FileInto :COPY \"a\";"), "");
    EXPECT_EQ(SieveRig::problem_of("require [\"copy\", \"x\"];"), "1:18: the extension \"x\" is not supported");
    EXPECT_EQ(SieveRig::problem_of("if header :comparator \"i;unicode-casemap\" \"a\" \"b\" {}"), "");
    EXPECT_EQ(SieveRig::problem_of("require \"\";"), "1:9: the extension \"\" is not supported");
    EXPECT_EQ(SieveRig::problem_of("keep; require \"copy\";"), "1:7: \"require\" must come before all other commands");
    EXPECT_EQ(SieveRig::problem_of("require 1;"), "1:1: \"require\" takes one string or one list of strings");
    EXPECT_EQ(SieveRig::problem_of("fileinto \"a\";"), "1:1: \"fileinto\" needs require \"fileinto\"");
    EXPECT_EQ(SieveRig::problem_of("redirect :copy \"a@b.c\";"), "1:10: the tag :copy needs require \"copy\"");
    EXPECT_EQ(SieveRig::problem_of("require \"imap4flags\"; addflag \"v\" \"a\";"),
              "1:31: the name of a variable needs require \"variables\"");
    EXPECT_EQ(SieveRig::problem_of("require \"variables\"; if string :comparator \"i;ascii-numeric\" \"\" \"\" {}"),
              "1:44: this comparator needs require \"comparator-i;ascii-numeric\"");
    EXPECT_EQ(SieveRig::problem_of("require \"variables\"; set \"global.a\" \"\";"),
              "1:26: a global variable needs require \"include\"");
}

TEST(SieveCompile, SaysWhatIsWrongAndWhere)
{
    const char *const cases[][2] = {
        {"frob;", "2:1: there is no command \"frob\""},
        {"if frob {}", "2:4: there is no test \"frob\""},
        {"true;", "2:1: \"true\" is not a command"},
        {"if keep {}", "2:4: \"keep\" is not a test"},
        {"keep\nstop;", "3:1: \"stop\" is not an argument of \"keep\": is a \";\", \",\" or a quote missing?"},
        {"keep {}", "2:1: \"keep\" takes no block"},
        {"if true;", "2:1: \"if\" needs a block"},
        {"if {}", "2:1: a test must follow \"if\""},
        {"if (true) {}", "2:1: \"if\" takes one test without parentheses; allof and anyof join several"},
        {"if anyof true {}", "2:4: tests in parentheses must follow \"anyof\""},
        {"if true {} else {} else {}", "2:20: \"else\" must follow \"if\" or \"elsif\""},
        {"if true {} else if true {}", "2:12: a block must follow \"else\"; a further test needs \"elsif\""},
        {"fileinto;", "2:1: \"fileinto\" is missing its mailbox"},
        {"fileinto [\"a\"];", "2:10: the mailbox of \"fileinto\" must be a string"},
        {"fileinto \"a\" \"b\";", "2:14: \"fileinto\" has too many arguments"},
        {"fileinto \"a\" :copy;", "2:14: the tag :copy must come before the other arguments of \"fileinto\""},
        {"fileinto :x \"a\";", "2:10: \"fileinto\" has no tag :x"},
        {"fileinto :copy :copy \"a\";", "2:16: the tag :copy is given twice"},
        {"fileinto \"\";", "2:10: the mailbox name \"\" is empty"},
        {"fileinto \"a\x1b[m\xff\";", "2:10: the mailbox name \"a [m?\" is not UTF-8"},
        {"fileinto :specialuse \"Junk\" \"a\";",
         "2:22: \"Junk\" is not a special-use attribute; write one as \"\\\\Junk\""},
        {"keep :flags;", "2:6: a string or a list of strings must follow the tag :flags"},
        {"redirect \"a b\";", "2:10: \"a b\" is not a mail address"},
        {"redirect :ret \"x\" \"a@b.c\";", "2:15: :ret must be FULL or HDRS"},
        {"if string :is :matches \"\" \"\" {}", "2:15: only one match type can be given: :is or :matches"},
        {"if string :comparator \"x\" \"\" \"\" {}", "2:23: there is no comparator \"x\""},
        {"if string :comparator \"${a}\" \"\" \"\" {}", "2:23: this string cannot have variables"},
        {"set \"1\" \"\";", "2:5: \"1\" is not a name that a script can give to a variable"},
        {"set \"a\" \"${b.c}\";", "2:9: the variable \"c\" cannot be in the namespace \"b\""},
        {"set \"a\" \"${32}\";", "2:9: the highest match variable is ${31}"},
        {"set \"a\" \"${unicode:d800}\";", "2:9: ${unicode:...} has a number that is not a Unicode character"},
        {"set \"a\" \"${unicode:100000041}\";", "2:9: ${unicode:...} has a number that is not a Unicode character"},
        {"global \"global.a\";", "2:8: the names after \"global\" must not have a namespace"},
        {"include \"a\tb\";", "2:9: \"a b\" cannot be the name of a script"},
        {"break;", "2:1: \"break\" is not inside a loop"},
    };
    for (const auto &c : cases) {
        EXPECT_EQ(problem_with_all(c[0]), c[1]) << c[0];
    }
    EXPECT_EQ(problem_with_all("if string :regex \"\" [\"${a}(\", \"(\"] {}").substr(0, 5), "2:31:");
    EXPECT_EQ(problem_with_all("if string :value \"xx\" \"\" \"\" {}").substr(0, 5), "2:18:");
    EXPECT_EQ(problem_with_all("if string :contains :comparator \"i;ascii-numeric\" \"\" \"\" {}").substr(0, 5),
              "2:33:");
}

TEST(SieveCompile, AScriptOrAProgramThatIsTooLargeIsAProblem)
{
    EXPECT_EQ(SieveRig::problem_of(std::string(SIEVE_SCRIPT_BYTES_MAX + 1, ' ')),
              "1:1: the script has more than 1048576 bytes");
    std::string lines = "require \"reject\"; reject \"";
    lines.resize(SIEVE_SCRIPT_BYTES_MAX - 2, '\n');
    EXPECT_EQ(SieveRig::problem_of(lines + "\";"), "");
    lines.resize(SIEVE_SCRIPT_BYTES_MAX - 502);
    lines += "\";";
    for (int i = 0; i < 100; i++) {
        lines += "keep;";
    }
    EXPECT_EQ(SieveRig::problem_of(lines), "1:1: the script is too large when it is compiled");
}

TEST(SieveCompile, AProgramTellsWhetherItMayRedirectWithoutStoring)
{
    const std::pair<const char *, bool> scripts[] = {
        {"", false},
        {"discard;", false},
        {"redirect \"a@x.test\";", true},
        {"redirect :copy \"a@x.test\";", false},
        {"redirect :copy \"a@x.test\"; discard;", true},
        {"if size :over 1 { redirect \"a@x.test\"; } keep;", false},
        {"if size :over 1 { redirect \"a@x.test\"; stop; } keep;", true},
        {"if size :over 1 { redirect \"a@x.test\"; fileinto \"A\"; }", false},
        {"if size :over 1 { fileinto \"A\"; } else { redirect \"a@x.test\"; }", true},
        {"if exists [\"A\", \"B\"] { discard; } else { redirect :copy \"a@x.test\"; }", false},
        {"foreverypart { keep; } redirect \"a@x.test\";", true},
        {"include \"other\";", true},
    };
    for (const auto &[script, expected] : scripts) {
        std::string program = SieveRig::program_of(
            std::string("require [\"copy\", \"fileinto\", \"foreverypart\", \"include\"];") + script);
        bool may = !expected;
        EXPECT_EQ(OK, sieve_program_may_only_redirect(slice_make(program.data(), program.size()), &may));
        EXPECT_EQ(expected, may) << script;
    }
}

TEST(SieveCompile, AProgramOfAnotherVersionIsNotCurrent)
{
    std::string program = SieveRig::program_of("keep;");
    EXPECT_TRUE(sieve_program_is_current(slice_make(program.data(), program.size())));
    program[2]++;
    EXPECT_FALSE(sieve_program_is_current(slice_make(program.data(), program.size())));
    EXPECT_FALSE(sieve_program_is_current(slice_make(nullptr, 0)));
}

// Stored programs outlive a release. If this changes, SIEVE_PROGRAM_VERSION must change too.
TEST(SieveCompile, TheBytesOfAProgramStayAsTheyAre)
{
    const char expected[] = "Sv\x01\x28\xa9\x00\x04\x00\x00\x00\x00\x00"
                            "\x02\x04true\x02\x08\x00\x00\x00\x04\x07\x19\x00\x00\x00"
                            "\x01\x08"
                            "fileinto\x02\x0f\x00\x01\x04"
                            "copy\x01\x01\x03\x01\x02x";
    EXPECT_EQ(SieveRig::program_of("require [\"fileinto\", \"copy\"];\nif not true { fileinto :copy \"x\"; }"),
              std::string(expected, sizeof(expected) - 1));
}

TEST(SieveCompile, ARuleThatIsSwitchedOffMayBeWrong)
{
    const std::string off = "if false # true\n{ redirect \"nobody\"; if x { y; } }\n";
    EXPECT_EQ(SieveRig().run(off + "else { discard; }"), "discard");
    EXPECT_EQ(SieveRig::problem_of(off + "else { x; }"), "3:8: there is no command \"x\"");
    EXPECT_EQ(SieveRig::problem_of("if not false { x; }"), "1:16: there is no command \"x\"");
}

TEST(SieveCompile, AWrongExpressionFromAVariableMatchesNothing)
{
    SieveRig rig;
    rig.message = "Subject: :-(\n\n";
    rig.tracing = true;
    const std::string head = R"(require ["regex", "variables", "fileinto"]; if header :matches "subject" "*" {})";
    EXPECT_EQ(rig.run(head + R"(if string :regex "a" "${1}" { stop; } discard;)"), "discard");
    EXPECT_NE(rig.trace.find("( without its )"), std::string::npos) << rig.trace;
    EXPECT_EQ(rig.run(head + R"x(if string :regex "ab" ["${1}", "a(.)"] { fileinto "${1}"; })x"), "fileinto b");
}

TEST(SieveIhave, FindsAnExtensionForTheRestOfTheScript)
{
    SieveRig rig;
    EXPECT_EQ(rig.run("require \"ihave\"; if not ihave \"fileinto\" { stop; } fileinto \"a\";"), "fileinto a");
    EXPECT_EQ(
        rig.run("require \"ihave\"; if anyof (true, ihave \"fileinto\") { fileinto \"a\"; }"),
        "problem 1: \"fileinto\" needs the extension \"fileinto\", which no ihave test has enabled yet; implicit keep");
    EXPECT_EQ(SieveRig::problem_of("require \"ihave\"; fileinto \"a\";"),
              "1:18: \"fileinto\" needs require \"fileinto\"");
    EXPECT_FALSE(rig.holds("ihave [\"copy\", \"x\"]"));
    EXPECT_FALSE(rig.holds("ihave \"variables\""));
    EXPECT_TRUE(rig.holds("ihave [\"copy\", \"comparator-i;octet\"]"));
}

TEST(SieveIhave, WhatIsUnknownIsAProblemOnlyWhenItIsReached)
{
    SieveRig rig;
    EXPECT_EQ(rig.run("require \"ihave\"; if allof (ihave \"x\", xtest 1) { x :y { z; } keep :x; } else { discard; }"),
              "discard");
    EXPECT_EQ(rig.run("require \"ihave\"; if ihave \"x\" {}\nx;"),
              "problem 2: there is no command \"x\"; implicit keep");
    EXPECT_EQ(rig.run("require \"ihave\"; discard; error \"no\nway\";"), "problem 1: no  way; implicit keep");
}

} // namespace
