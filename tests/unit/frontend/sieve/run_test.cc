#include <gtest/gtest.h>

#include <pthread.h>

#include <random>

extern "C" {
#include "proto/base/mem.h"
#include "proto/base/scope.h"
}

#include "tests/unit/frontend/sieve/sieve_rig.h"

namespace
{

struct SieveRun : testing::Test, SieveRig {
    SieveRun()
    {
        personal["part"] = all + "global \"g\"; set :upper \"g\" \"${hex:61}\";";
        mailboxes.push_back({"Spam", "M7", "\\Junk"});
    }

    const std::string all = require_all();
    // Touches each part of the evaluator.
    const std::string busy = all +
                             "global \"g\"; include \"part\"; addflag \"a b\"; removeflag \"a\";"
                             "if allof (ihave \"copy\", not false, hasflag \"b c\", string :regex \"x-y\" \"(.)-\","
                             "          string [\"1\",\"2\",\"3\",\"4\",\"5\",\"6\",\"7\",\"8\",\"9\"] \"9\") {"
                             "    fileinto :create :flags \"c\" \"${g}${1}\"; fileinto :specialuse \"\\\\Junk\" \"j\";"
                             "    redirect :notify \"NEVER\" \"c@example.net\"; keep;"
                             "} elsif environment \"name\" \"\" { reject \"no\"; } else { stop; }";
    const std::string busy_result = "fileinto Ax create [c]; fileinto Spam [b]; redirect c@example.net; keep [b]";

    bool was_only_kept() const
    {
        return result.failed != nullptr && result.problem.text[0] != '\0' && result.n_actions == 1 &&
               result.actions[0].script == nullptr && result.actions[0].copy.flags == nullptr;
    }
};

TEST_F(SieveRun, AnyBytesAreTakenAsAProgram)
{
    const std::string program = program_of(busy);
    ASSERT_EQ(run_programs({program}), busy_result);
    EXPECT_EQ(run_programs({""}), "problem 1: the compiled script is damaged: store the script again; implicit keep");
    std::mt19937 random(5228);
    unsigned problems = 0;
    for (size_t round = 0; round < 4 * program.size(); round++) {
        std::string damaged = program;
        size_t at = round / 4;
        if (round % 4 == 0) {
            damaged.resize(at);
        } else {
            damaged[at] = static_cast<char>(round % 4 == 1 ? random() : random() % 8);
        }
        tracing = round % 3 == 0;
        std::string words = run_programs({damaged});
        ASSERT_NE(words.substr(0, 4), "ERR_") << round;
        ASSERT_TRUE(result.failed == nullptr || was_only_kept()) << round << ": " << words;
        problems += result.failed != nullptr;
    }
    EXPECT_GT(problems, program.size());
}

TEST_F(SieveRun, AFailedAllocationLosesNoMessage)
{
    const std::string program = program_of(busy);
    ASSERT_EQ(run_programs({program}), busy_result);
    for (uint64_t nth = 1;; nth++) {
        mem_fail_nth(nth);
        std::string words = run_programs({program});
        bool fired = mem_fail_fired();
        mem_fail_nth(0);
        if (!fired) {
            EXPECT_EQ(words, busy_result);
            EXPECT_GT(nth, 10u);
            break;
        }
        ASSERT_TRUE(nth == 1 ? words == "ERR_NOMEM" : was_only_kept()) << nth << ": " << words;
    }
}

TEST_F(SieveRun, AFailedAllocationOfTheCompilerIsNoProblemOfTheScript)
{
    for (uint64_t nth = 1;; nth++) {
        SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
        sieve_problem problem;
        mem_fail_nth(nth);
        enum err err = sieve_compile(slice_make(busy.data(), busy.size()), &program, &problem);
        bool fired = mem_fail_fired();
        mem_fail_nth(0);
        ASSERT_EQ(err, fired ? ERR_NOMEM : OK) << nth;
        ASSERT_EQ(program.len == 0, fired);
        if (!fired) {
            break;
        }
    }
}

TEST_F(SieveRun, AFullArenaOrASpentBudgetIsTheScriptsProblem)
{
    const std::string program = program_of(busy);
    for (arena_bytes = 256; run_programs({program}) != busy_result; arena_bytes += 32) {
        ASSERT_TRUE(was_only_kept()) << arena_bytes;
        ASSERT_STREQ(result.problem.text, "the script needs too much memory for this message");
    }
    for (limits.steps = 0; run_programs({program}) != busy_result; limits.steps += 997) {
        ASSERT_TRUE(was_only_kept()) << limits.steps;
        ASSERT_STREQ(result.problem.text, "the script takes too long for this message");
    }
    EXPECT_GT(arena_bytes, 256u);
    EXPECT_GT(limits.steps, 0u);
}

TEST_F(SieveRun, AnErrorOfTheHostEndsTheRun)
{
    for (enum err err : {ERR_UNAVAILABLE, ERR_NOMEM, ERR_INVAL}) {
        host_error = err;
        EXPECT_EQ(run(all + "include :optional \"part\";"), err_name(err));
        EXPECT_EQ(run(all + "if mailboxexists \"a\" {}"), err_name(err));
        EXPECT_EQ(run(all + "if servermetadataexists \"/a\" {}"), err_name(err));
    }
}

TEST_F(SieveRun, TooManyQuestionsToTheHostAreTheScriptsProblem)
{
    host_error = ERR_LIMIT;
    EXPECT_EQ(run(all + "discard; if mailboxexists \"a\" {}"),
              "problem 1: the script looks up too many things for this message; implicit keep");
}

const char nested_parts[] = "Content-Type: multipart/mixed; boundary=a\n\n"
                            "--a\nContent-Type: multipart/mixed; boundary=b\n\n"
                            "--b\nContent-Type: multipart/mixed; boundary=c\n\n"
                            "--c\n\none\n--c--\n--b--\n--a\n\ntwo\n--a--\n";

TEST_F(SieveRun, BreakLeavesTheLoopThatItNames)
{
    message = nested_parts;
    auto rounds = [this](const std::string &leave) {
        return value_after("foreverypart :name \"x\" { set \"a\" \"${a}(\"; foreverypart { set \"a\" \"${a}.\";" +
                               leave + "set \"a\" \"${a}!\"; } set \"a\" \"${a})\"; }",
                           "${a}");
    };
    EXPECT_EQ(rounds("if true { break; }"), "(.)(.)(.)()()");
    EXPECT_EQ(rounds("break :name \"x\";"), "(.");
    EXPECT_EQ(rounds("stop;"), "implicit keep");
    personal["loop"] = all + "foreverypart { return; } discard;";
    EXPECT_EQ(run(all + "include \"loop\"; fileinto :copy \"a\";"), "fileinto a; implicit keep");
    EXPECT_EQ(problem_of(all + "\nforeverypart :name \"x\" { break :name \"y\"; }"),
              "2:38: \"break\" is not inside a loop with the name \"y\"");
}

// Runs a script on a thread, and finds how much of the stack that has taken.
struct StackMeasure {
    SieveRig *rig;
    std::string script, words;
    const char *top = nullptr;

    size_t bytes()
    {
        std::vector<char> stack(1 << 20, 'x');
        pthread_attr_t attributes;
        pthread_t thread;
        pthread_attr_init(&attributes);
        pthread_attr_setstack(&attributes, stack.data(), stack.size());
        EXPECT_EQ(pthread_create(&thread, &attributes, enter, this), 0);
        pthread_join(thread, nullptr);
        pthread_attr_destroy(&attributes);
        const char *lowest = stack.data();
        while (*lowest == 'x') {
            lowest++;
        }
        return top - lowest;
    }
    static void *enter(void *user)
    {
        auto *self = static_cast<StackMeasure *>(user);
        self->top = static_cast<const char *>(__builtin_frame_address(0));
        self->words = self->rig->run(self->script);
        return nullptr;
    }
};

TEST_F(SieveRun, TheDeepestScriptsLeaveHalfOfAFibersStack)
{
    std::string deep = "if body :regex \"(o)ne\" { discard; }";
    for (int i = 0; i < 63; i++) {
        deep = (i < 4 ? "foreverypart {" : "if true {") + deep + "}";
    }
    for (int i = 1; i < 9; i++) {
        personal[std::to_string(i)] = "require \"include\"; include \"" + std::to_string(i + 1) + "\";";
    }
    personal["9"] = all + deep;
    message = nested_parts;
    tracing = true;
    StackMeasure measure = {this, all + "include \"1\";", ""};
    EXPECT_LT(measure.bytes(), 64u * 1024);
    EXPECT_EQ(measure.words, "discard");
}

TEST_F(SieveRun, TakesALongBlockList)
{
    std::string list;
    for (int i = 0; i < 20000; i++) {
        list += "\"sender" + std::to_string(i) + "@example.org\",\n";
    }
    limits.steps /= 100;
    EXPECT_TRUE(holds("address \"from\" [" + list + "\"Ann@example.org\"]"));
    EXPECT_FALSE(holds("address \"from\" [" + list + "\"\"]"));
}

TEST_F(SieveRun, TakesThousandsOfRules)
{
    std::string rules = all + "if false {}";
    for (int i = 0; i < 5000; i++) {
        rules += "elsif string \"4999\" \"" + std::to_string(i) + "\" { fileinto \"" + std::to_string(i) + "\"; }\n";
    }
    limits.steps /= 100;
    EXPECT_EQ(run(rules), "fileinto 4999");
}

TEST_F(SieveRun, TheTraceTellsWhyAScriptDidWhatItDid)
{
    tracing = true;
    run(all + "set \"a\" \"x\x1b\";\n"
              "if anyof (string :is \"${a}\" [\"y\", \"z\"],\n"
              "          string :count \"ge\" [\"a\", \"b\"] \"3\",\n"
              "          string :contains [\"no\", \"yes\"] \"e\", false) {\n"
              "    fileinto :mailboxid \"M8\" \"b\";\n"
              "}");
    EXPECT_EQ(trace, "1: set \"a\" \"x \"\n"
                     "2: string :is \"x \" [\"y\", \"z\"] is false for \"x \"\n"
                     "3: string :count \"ge\" [\"a\", \"b\"] \"3\" is false: the count is 2\n"
                     "4: string :contains [\"no\", \"yes\"] \"e\" is true for \"yes\"\n"
                     "5: fileinto :mailboxid \"M8\" \"b\"\n"
                     "5: no mailbox is found by \"M8\"\n");
    run(all + "if string \"\" \"" + std::string(5000, 'k') + "\" {}");
    EXPECT_EQ(trace, "1: string \"\" \"" + std::string(289, 'k') + "... is false for \"\"\n");
}

} // namespace
