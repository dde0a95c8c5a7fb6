#include <gtest/gtest.h>

#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>
#include <vector>

extern "C" {
#include "deploy/admin/api/api_call.h"
#include "deploy/admin/api/api_queue.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
}

static std::string text_of(const struct buf &b)
{
    return std::string(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
}

/* --- threads --- */

/* Each piece of work notes its client, and waits until the test lets one end. */
class ApiQueue : public testing::Test
{
  protected:
    struct Work {
        struct api_work work;
        ApiQueue *test;
    };
    struct api_queue *queue = nullptr;
    std::deque<Work> works;
    std::mutex lock;
    std::condition_variable changed;
    std::vector<uint64_t> begun;
    size_t may_end = 0;

    static void work_run(struct api_work *w)
    {
        ApiQueue *t = reinterpret_cast<Work *>(w)->test;
        std::unique_lock held(t->lock);
        t->begun.push_back(w->client);
        t->changed.notify_all();
        t->changed.wait(held, [t] { return t->may_end > 0; });
        t->may_end--;
    }

    enum err add(uint64_t client, bool stranger = false, uint64_t mib = 0)
    {
        works.push_back({{client, stranger, work_run, mib << 20}, this});
        return api_queue_add(queue, &works.back().work);
    }

    /* Lets some end, and waits until n have begun in all. A further one gets a moment to begin wrongly. */
    std::vector<uint64_t> begun_after(size_t ends, size_t n)
    {
        std::unique_lock held(lock);
        may_end += ends;
        changed.notify_all();
        changed.wait_for(held, std::chrono::seconds(30), [&] { return begun.size() >= n; });
        changed.wait_for(held, std::chrono::milliseconds(30), [&] { return begun.size() > n; });
        return begun;
    }

    void TearDown() override
    {
        begun_after(works.size(), 0);
        api_queue_close(queue);
    }
};

using Clients = std::vector<uint64_t>;

TEST_F(ApiQueue, AClientGetsHalfOfTheThreadsAndSoDoAllStrangers)
{
    ASSERT_EQ(api_queue_open("pb-api", 4, &queue), OK);
    for (int i = 0; i < 5; i++) {
        ASSERT_EQ(add(1), OK);
    }
    EXPECT_EQ(begun_after(0, 2), (Clients{1, 1}));
    begun_after(5, 5);
    for (uint64_t address = 10; address < 15; address++) {
        ASSERT_EQ(add(address, true), OK);
    }
    EXPECT_EQ(begun_after(0, 7).size(), 7u);
    ASSERT_EQ(add(2), OK);
    EXPECT_EQ(begun_after(0, 8).back(), 2u);
}

TEST_F(ApiQueue, ClientsTakeTurnsAndEachHasABound)
{
    ASSERT_EQ(api_queue_open("pb-api", 1, &queue), OK);
    ASSERT_EQ(add(1), OK);
    begun_after(0, 1);
    for (int i = 0; i < API_QUEUE_WAITING_MAX; i++) {
        ASSERT_EQ(add(1), OK);
    }
    EXPECT_EQ(add(1), ERR_THROTTLED);
    ASSERT_EQ(add(2), OK);
    ASSERT_EQ(add(2), OK);
    EXPECT_EQ(begun_after(5, 6), (Clients{1, 1, 2, 1, 2, 1}));
}

TEST_F(ApiQueue, AClientHasAShareOfTheMemory)
{
    ASSERT_EQ(api_queue_open("pb-api", 16, &queue), OK);
    for (int i = 0; i < 4; i++) {
        ASSERT_EQ(add(1, false, 16), OK);
    }
    EXPECT_EQ(begun_after(0, 2), (Clients{1, 1}));
    ASSERT_EQ(add(2, false, 64), OK);
    EXPECT_EQ(begun_after(0, 3), (Clients{1, 1, 2}));
    EXPECT_EQ(begun_after(3, 5).size(), 5u);
}

TEST_F(ApiQueue, LargeWorkThatWaitsForMemoryIsPassedOnlyBySmallWork)
{
    ASSERT_EQ(api_queue_open("pb-api", 16, &queue), OK);
    ASSERT_EQ(add(1, false, 64), OK);
    begun_after(0, 1);
    ASSERT_EQ(add(2, false, 64), OK);
    ASSERT_EQ(add(3, false, 8), OK);
    ASSERT_EQ(add(4), OK);
    EXPECT_EQ(begun_after(0, 2), (Clients{1, 4}));
    EXPECT_EQ(begun_after(2, 4).size(), 4u);
}

/* --- a request without storage --- */

static const struct verb_param thing_params[] = {
    {"name", PARAM_TEXT, PARAM_SUBJECT, ""},
    {"tags", PARAM_WORD, PARAM_OPTION | PARAM_REPEATED, ""},
    {"note", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE, ""},
    {"since", PARAM_TIME, PARAM_OPTION, ""},
    {"key", PARAM_SECRET, PARAM_OPTION, ""},
    {"repeat", PARAM_NUMBER, PARAM_OPTION, ""},
    {},
};

static const struct verb_cell thing_fields[] = {
    {"name", CELL_TEXT, ""},     {"a.b.since", CELL_TIME_MS, ""}, {"a.b.cleared", CELL_BOOL, ""},
    {"a.bc.key", CELL_TEXT, ""}, {"ab.tags", CELL_TEXTS, ""},     {},
};

static enum err thing_run(struct verb *v)
{
    struct slice key = slice_str("");
    if (verb_given(v, "key")) {
        TRY(verb_secret(v, "key", &key));
    }
    struct verb_value values[] = {
        {"name", verb_text(v, "name")},
        {"a.b.since", nullptr, verb_number(v, "since")},
        {"a.b.cleared", nullptr, 0, 0, verb_cleared(v, "note")},
        {"a.bc.key", reinterpret_cast<const char *>(key.p)},
        {"ab.tags", nullptr, 0, 0, false, verb_texts(v, "tags").list, nullptr, verb_texts(v, "tags").n}};
    for (uint64_t i = 0; i <= verb_number(v, "repeat"); i++) {
        verb_fields(v, values, std::size(values));
    }
    return OK;
}

struct Answer {
    unsigned status;
    std::string body;
};

static Answer thing_put(const char *path, const std::string &body, uint64_t failing_allocation = 0)
{
    static struct api api;
    static struct verb_def def = {"thing set", GROUP_UNSET, "", thing_params, nullptr, nullptr, thing_fields};
    def.run = thing_run;
    const struct api_route route = {&def, slice_str("PUT"), slice_str("/v1/things/{name}")};
    const struct network_address address = {};
    struct http_request r = {};
    r.path = slice_str(path);
    r.fields = slice_str("Content-Type: application/json\r\n");
    r.body = {reinterpret_cast<uint8_t *>(const_cast<char *>(body.data())), 0, body.size()};
    SCOPED(api_call_drop) struct api_call *call = nullptr;
    mem_fail_nth(failing_allocation);
    if (api_call_new(&api, &route, &r, &address, &call) != OK) {
        return {503, ""};
    }
    call->identity.principal.role = ROLE_OPERATOR;
    api_call_run(call);
    return {call->answer.status, text_of(call->answer.body)};
}

static const char thing_body[] = R"({"tags":["x","\"\n"],"note":null,"since":1764500000.25,"key":"k"})";
static const char thing_result[] =
    R"({"name":"a/b","a":{"b":{"since":1764500000.250,"cleared":true},"bc":{"key":"k"}},)"
    R"("ab":{"tags":["x","\"\u000a"]}})";

TEST(ApiCall, MembersReachTheVerbAndDottedCellsNest)
{
    EXPECT_EQ(thing_put("/v1/things/a%2Fb", thing_body).body, thing_result);
}

TEST(ApiCall, AnEmptyListIsNotTakenForAnAbsentOne)
{
    EXPECT_EQ(thing_put("/v1/things/a", R"({"tags":[]})").status, 422u);
}

TEST(ApiCall, AResultThatIsTooLargeIsAFailure)
{
    const Answer answer = thing_put("/v1/things/a", R"({"repeat":17,"key":")" + std::string(1 << 20, 'k') + "\"}");
    EXPECT_EQ(answer.status, 500u);
    EXPECT_NE(answer.body.find("result_too_large"), std::string::npos);
}

TEST(ApiCall, WithoutMemoryTheAnswerIsWholeOrAFailureToRepeat)
{
    for (uint64_t nth = 1;; nth++) {
        const Answer answer = thing_put("/v1/things/a%2Fb", thing_body, nth);
        const bool fired = mem_fail_fired();
        mem_fail_nth(0);
        EXPECT_TRUE(answer.status == 503 || answer.body == thing_result) << nth << ": " << answer.body;
        if (!fired) {
            break;
        }
    }
}
