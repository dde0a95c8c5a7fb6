#include <filesystem>
#include <fstream>

#include "scripted_server.hh"

extern "C" {
#include "frontend/s3/s3_retry.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
}

#include "tests/support/polling.hh"

namespace
{

std::string page(const std::string &key, const std::string &token = "")
{
    return answer(200, "<ListBucketResult><Contents><Key>p q/" + key + "</Key><Size>1</Size></Contents><IsTruncated>" +
                           (token.empty() ? "false" : "true") + "</IsTruncated><NextContinuationToken>" + token +
                           "</NextContinuationToken></ListBucketResult>");
}

struct S3 : testing::Test {
    ScriptedServer server;
    std::string folder = testing::TempDir() + "pb_s3_XXXXXX";
    bucket *b = nullptr;
    buf why, object;
    std::string listed;

    void SetUp() override
    {
        ASSERT_NE(mkdtemp(folder.data()), nullptr);
        buf_init(&why, 4096);
        buf_init(&object, 10);
        write("first");
        ASSERT_EQ(open(60000), OK);
    }
    void TearDown() override
    {
        close();
        buf_fini(&why);
        buf_fini(&object);
        std::filesystem::remove_all(folder);
    }
    /* Swaps a symbolic link, as Kubernetes does. */
    void write(const std::string &id, const std::string &more = "")
    {
        std::ofstream(folder + "/v" + id)
            << "[default]\naws_secret_access_key = SECRET\naws_session_token = SESSION\naws_access_key_id = " << id
            << "\n"
            << more;
        std::filesystem::create_symlink("v" + id, folder + "/new");
        std::filesystem::rename(folder + "/new", folder + "/file");
    }
    void close()
    {
        if (b != nullptr) {
            b->close(b);
        }
        b = nullptr;
    }
    err open(uint64_t retry_ms, const std::string &scheme = "http")
    {
        const std::string url = scheme + "://127.0.0.1:" + std::to_string(server.port) + "/mail/p q",
                          file = folder + "/file";
        const s3_config cfg = {url.c_str(), file.c_str(), retry_ms};
        close();
        return s3_open(&cfg, &b, &why);
    }
    /* The scripted server acts as the proxy. */
    err open_proxied(const char *url)
    {
        const std::string proxy = "http://127.0.0.1:" + std::to_string(server.port), file = folder + "/file";
        const s3_config cfg = {url, file.c_str(), 0, proxy.c_str()};
        write("proxied", "proxy_user = ann\nproxy_password = sesame");
        close();
        return s3_open(&cfg, &b, &why);
    }
    err put(const std::string &content)
    {
        buf_reset(&why);
        return b->put(b, "k", slice_of(content), &why);
    }
    err get()
    {
        buf_reset(&why);
        return b->get(b, "k", &object, &why);
    }
    err get_range(uint64_t offset, size_t bytes)
    {
        buf_reset(&why);
        return b->get_range(b, {"k", offset, bytes}, &object, &why);
    }
    err list()
    {
        const auto visit = [](void *ctx, const bucket_item *item) {
            *static_cast<std::string *>(ctx) += item->key;
            return strcmp(item->key, "stop") == 0 ? ERR_EXISTS : OK;
        };
        const bucket_listing listing = {"", true, visit, &listed};
        listed.clear();
        return b->list(b, &listing, &why);
    }
};

TEST_F(S3, an_empty_object_has_a_length_and_a_signed_md5)
{
    write("second", "storage_class = REDUCED_REDUNDANCY");
    server.says({answer(200)});
    ASSERT_EQ(b->put(b, "a+b/c", slice_make(nullptr, 0), &why), OK);
    for (const char *part :
         {"PUT /mail/p%20q/a%2Bb/c ", "Content-Length: 0\r", "1B2M2Y8AsgTpgAmY7PhCfg==", "=content-md5;",
          ";x-amz-security-token;x-amz-storage-class,", "UNSIGNED-PAYLOAD", "REDUCED_REDUNDANCY"}) {
        EXPECT_PRED2(has, server.requests()[0], part);
    }
}

TEST_F(S3, a_small_object_gets_a_class_with_a_minimum_size_only_if_the_bucket_requires_it)
{
    write("second", "storage_class = STANDARD_IA");
    ASSERT_EQ(open(0), OK);
    server.says({answer(200), answer(200), refusal(403, "AccessDenied"), answer(200)});
    for (size_t bytes : {131071, 131072, 1, 1}) {
        EXPECT_EQ(put(std::string(bytes, 'a')), OK);
    }
    std::vector<bool> with_class;
    for (const std::string &request : server.requests()) {
        with_class.push_back(has(request, "STANDARD_IA"));
    }
    EXPECT_EQ(with_class, (std::vector<bool>{false, true, false, true, true}));
}

TEST_F(S3, every_kind_of_lock_is_a_permission_error)
{
    for (const std::string &lock :
         {refusal(403, "AccessDenied"), refusal(409, "ObjectLockedByBucketPolicy"), refusal(400, "ObjectLocked"),
          refusal(400, "InvalidRequest", "<Message>Object is WORM protected</Message>"), answer(405), answer(409),
          answer(412), answer(423)}) {
        server.says({lock});
        EXPECT_EQ(put("a"), ERR_PERM) << lock;
        EXPECT_EQ(b->remove(b, "k", &why), ERR_PERM) << lock;
        EXPECT_EQ(server.requests().size(), 2u);
    }
}

TEST_F(S3, a_refused_repetition_of_an_upload_succeeds_only_if_the_object_is_equal)
{
    const std::pair<std::string, err> cases[] = {{answer(200, "abc"), OK},
                                                 {answer(200, "abd"), ERR_PERM},
                                                 {answer(200, "abcd"), ERR_PERM},
                                                 {refusal(404, "NoSuchKey"), ERR_PERM}};
    for (const std::string &lost : {answer(504), std::string(1, HANG_UP)}) {
        for (const auto &[stored, result] : cases) {
            server.says({lost, refusal(409, "ObjectLockedByBucketPolicy"), stored});
            EXPECT_EQ(put("abc"), result) << lost << stored;
            EXPECT_EQ(why.len == 0, result == OK);
        }
    }
}

TEST_F(S3, a_proxy_gets_the_whole_url_and_its_login_is_never_quoted)
{
    ASSERT_EQ(open_proxied("http://127.0.0.1:1/mail"), OK);
    for (const char *secret : {"sesame", "Basic YW5uOnNlc2FtZQ=="}) {
        server.says({refusal(407, secret)});
        EXPECT_EQ(get(), ERR_PERM);
        EXPECT_PRED2(has, text_of(why), "through bucket.proxy_url: HTTP 407 (check");
    }
    EXPECT_PRED2(has, server.requests().at(0), "GET http://127.0.0.1:1/mail/k ");
    EXPECT_PRED2(has, server.requests().at(0), "Proxy-Authorization: Basic YW5uOnNlc2FtZQ==\r");
}

TEST_F(S3, a_failed_tunnel_is_never_taken_for_the_answer_of_the_store)
{
    const std::pair<std::string, err> cases[] = {{answer(407), ERR_PERM},
                                                 {answer(403, std::string(300000, 'x')), ERR_PERM},
                                                 {answer(503), ERR_UNAVAILABLE},
                                                 {refusal(404, "NoSuchKey"), ERR_UNAVAILABLE},
                                                 {answer(200, "object") + HANG_UP, ERR_UNAVAILABLE},
                                                 {std::string(300000, 'x'), ERR_UNAVAILABLE}};
    ASSERT_EQ(open_proxied("https://[::1]/mail"), OK);
    for (const auto &[text, result] : cases) {
        server.says({text});
        EXPECT_EQ(get(), result) << text_of(why);
        EXPECT_PRED2(has, server.requests().at(0), "CONNECT [::1]:443 HTTP/1.1\r\nHost: [::1]:443\r\nProxy-Auth");
    }
}

TEST_F(S3, framing_fields_in_the_answer_to_connect_are_ignored)
{
    ASSERT_EQ(open_proxied("https://[::1]/mail"), OK);
    for (const std::string field : {"Content-Length: -1", "Transfer-Encoding: identity"}) {
        server.says({"HTTP/1.1 200 OK\r\n" + field + "\r\n\r\n" + HANG_UP});
        EXPECT_EQ(get(), ERR_UNAVAILABLE); /* The scripted server cannot complete the TLS handshake. */
        EXPECT_FALSE(has(text_of(why), "not HTTP")) << field;
        server.says({"HTTP/1.1 407 Login\r\n" + field + "\r\n\r\n"});
        EXPECT_EQ(get(), ERR_PERM) << field;
    }
}

TEST_F(S3, use_proxy_is_case_insensitive)
{
    ASSERT_EQ(open_proxied(("http://127.0.0.1:" + std::to_string(server.port) + "/mail").c_str()), OK);
    write("direct", "use_proxy = False");
    server.says({answer(200)});
    EXPECT_EQ(get(), OK);
    EXPECT_PRED2(has, server.requests().at(0), "GET /mail/k ");
}

TEST_F(S3, a_range_is_stopped_by_its_own_flag_or_with_the_whole_bucket)
{
    for (const bool whole_bucket : {false, true}) {
        bool stopped = false;
        server.says({"HTTP/1.1 2"}, [&](size_t) {
            if (whole_bucket) {
                b->cancel(b);
            } else {
                __atomic_store_n(&stopped, true, __ATOMIC_RELEASE);
            }
        });
        EXPECT_EQ(b->get_range(b, {"k", 0, 4, &stopped}, &object, &why), ERR_UNAVAILABLE);
        EXPECT_EQ(server.requests().size(), 1u);
        server.says({answer(200)});
        EXPECT_EQ(get() == OK, !whole_bucket);
    }
}

TEST_F(S3, what_may_pass_is_sent_again)
{
    const std::string content = std::string(200000, 'a') + "z";
    for (const std::string &failure :
         {answer(408), answer(429), answer(502, std::string(300000, 'x')), refusal(400, "RequestTimeout"),
          refusal(400, "BadDigest"), std::string("nonsense\n")}) {
        server.says({failure, answer(200)});
        EXPECT_EQ(b->put(b, "k", slice_of(content), &why), OK);
        EXPECT_TRUE(has(server.requests().at(1), "\r\n\r\n" + content));
    }
    EXPECT_EQ(text_of(why), "");
}

TEST_F(S3, an_answer_that_is_cut_anywhere_is_no_object)
{
    const std::string whole = answer(200, "object");
    server.says({whole.substr(0, whole.size() - 1) + HANG_UP, std::string("HTTP/1.1 200 X\r\n\r\nobj") + HANG_UP,
                 whole + HANG_UP});
    EXPECT_EQ(get(), OK);
    EXPECT_EQ(text_of(object), "object");
    ASSERT_EQ(open(0), OK);
    for (size_t n = 0; n < whole.size(); n++) {
        server.says({whole.substr(0, n) + HANG_UP});
        EXPECT_EQ(get(), ERR_UNAVAILABLE) << n;
    }
}

std::string partial(const std::string &range, const std::string &body)
{
    return answer(206, body, "Content-Range: bytes " + range + "\r\n");
}

TEST_F(S3, a_range_is_shorter_only_at_the_end_of_the_object)
{
    const std::pair<std::string, std::string> cases[] = {{partial("2-5/9", "cdef"), "cdef"},
                                                         {partial("2-5/*", "cdef"), "cdef"},
                                                         {partial("2-3/4", "cd"), "cd"},
                                                         {refusal(416, "InvalidRange"), ""}};
    for (const auto &[text, bytes] : cases) {
        server.says({text});
        EXPECT_EQ(get_range(2, 4), OK) << text;
        EXPECT_EQ(text_of(object), bytes);
        EXPECT_PRED2(has, server.requests().at(0), "range: bytes=2-5\r");
    }
    EXPECT_EQ(server.connections(), 1u);
    EXPECT_EQ(object.limit_bytes, 10u);
    EXPECT_EQ(get(), ERR_IO) << "416 without a range";
}

TEST_F(S3, another_range_than_was_asked_for_is_refused)
{
    for (const std::string &text :
         {partial("0-3/9", "abcd"), partial("2-3/9", "cd"), partial("2-3/*", "cd"), partial("2-5/6", "cd"),
          partial("2-6/9", "cdefg"), answer(206, "cdef"), answer(204)}) {
        server.says({text});
        EXPECT_EQ(get_range(2, 4), ERR_IO) << text;
    }
    server.says({refusal(404, "NoSuchKey"), partial("0-10/11", "abcdefghijk")});
    EXPECT_EQ(get_range(2, 4), ERR_NOTFOUND);
    EXPECT_EQ(get_range(0, 11), ERR_LIMIT);
}

TEST_F(S3, a_whole_object_serves_only_for_a_range_that_holds_it)
{
    server.says({answer(200, "abcd")});
    EXPECT_EQ(get_range(0, 4), OK);
    EXPECT_EQ(text_of(object), "abcd");
    EXPECT_EQ(get_range(1, 4), ERR_IO);
    EXPECT_PRED2(has, text_of(why), "ignores Range");
    server.says({"HTTP/1.1 200 X\r\nContent-Length: 1000000\r\n\r\nabcde"}); /* the rest never comes */
    EXPECT_EQ(get_range(0, 4), ERR_IO);
    EXPECT_PRED2(has, text_of(why), "ignores Range");
}

TEST_F(S3, without_time_for_retries_there_is_one_attempt)
{
    ASSERT_EQ(open(0), OK);
    server.says({answer(503)});
    EXPECT_EQ(get_range(0, 4), ERR_UNAVAILABLE);
    EXPECT_EQ(server.requests().size(), 1u);
}

/* Each of these would take a minute. */
TEST_F_ALSO_TIMED(S3, cancel_ends_a_pause_a_stalled_answer_a_stalled_handshake_and_later_calls)
{
    const std::pair<std::string, std::string> cases[] = {
        {"http", answer(503, "", "Retry-After: 60\r\n")}, {"http", "HTTP/1.1 2"}, {"https", ""}};
    for (const auto &[scheme, text] : cases) {
        ASSERT_EQ(open(60000, scheme), OK);
        server.says({text});
        const uint64_t start_ms = clock_mono_ms(clock_system());
        std::thread caller([this] { EXPECT_EQ(get(), ERR_UNAVAILABLE); });
        usleep(200000);
        b->cancel(b);
        caller.join();
        EXPECT_LT(clock_mono_ms(clock_system()) - start_ms, time_limit_ms(10000)) << text;
        server.says({answer(200)});
        EXPECT_EQ(get(), ERR_UNAVAILABLE);
        EXPECT_PRED2(has, text_of(why), "cancelled");
    }
}

TEST_F(S3, retry_after_holds_within_the_time_for_retries)
{
    const uint64_t start_ms = clock_mono_ms(clock_system());
    ASSERT_EQ(open(300), OK);
    server.says({answer(503, "", "Retry-After: 18446744073709551615\r\n")});
    EXPECT_EQ(get(), ERR_UNAVAILABLE);
    EXPECT_GE(clock_mono_ms(clock_system()) - start_ms, 300u);
    EXPECT_LE(server.requests().size(), 2u);
}

TEST_F(S3, refusals_are_final_and_explained)
{
    const struct {
        std::string answer;
        err e;
        const char *reason;
    } cases[] = {
        {refusal(404, "NoSuchBucket"), ERR_IO, "/mail/p%20q/k: HTTP 404 NoSuchBucket"},
        {refusal(403, "RequestTimeTooSkewed"), ERR_PERM, "clock"},
        {refusal(403, "QuotaExceeded"), ERR_FULL, "quota"},
        {answer(507), ERR_FULL, "full"},
        {refusal(403, "InvalidObjectState"), ERR_IO, "restore"},
        {refusal(400, "AuthorizationHeaderMalformed", "<Region>eu-1</Region>"), ERR_IO, "region is eu-1"},
        {answer(301, "", "x-amz-bucket-region: eu-2\r\n"), ERR_IO, "region is eu-2"},
        {refusal(403, "A", "<Message>\x1b[2J&#10;\x9b.</Message>"), ERR_PERM, "A: ?[2J??."},
        {refusal(400, "InvalidToken", "<Message>bad: SESSION</Message>"), ERR_PERM, "InvalidToken (check"},
        {answer(206, "part"), ERR_IO, "206"},
    };
    for (const auto &c : cases) {
        server.says({c.answer, answer(200)});
        EXPECT_EQ(get(), c.e);
        EXPECT_PRED2(has, text_of(why), c.reason);
    }
}

TEST_F(S3, only_no_such_key_means_a_missing_object)
{
    server.says({answer(200, "more than ten bytes"), refusal(404, "NoSuchKey")});
    EXPECT_EQ(b->get(b, "k", &object, &why), ERR_LIMIT);
    EXPECT_EQ(b->get(b, "k", &object, &why), ERR_NOTFOUND);
    EXPECT_EQ(b->remove(b, "k", &why), OK);
    EXPECT_EQ(text_of(why), "");
    EXPECT_EQ(list(), ERR_IO);
    for (const std::string &other : {answer(200, "<html/>"), refusal(404, "NoSuchBucket"), answer(404)}) {
        server.says({other});
        EXPECT_EQ(b->put(b, "k", slice_str("a"), &why), ERR_IO);
        EXPECT_EQ(b->remove(b, "k", &why), ERR_IO);
        EXPECT_EQ(list(), ERR_IO);
    }
    EXPECT_EQ(get(), ERR_IO);
}

TEST_F(S3, no_key_leads_out_of_the_prefix)
{
    server.says({answer(204)});
    for (const char *key : {"", "/a", "a/../../b"}) {
        EXPECT_EQ(b->remove(b, key, &why), ERR_IO);
        EXPECT_EQ(b->remove_many(b, &key, 1, &why), ERR_NONEMPTY);
    }
    EXPECT_EQ(server.connections(), 0u);
}

TEST_F(S3, many_objects_are_deleted_in_one_request_whose_answer_may_list_errors)
{
    const char *const keys[] = {"a", "b&c"};
    write("second", "storage_class = STANDARD_IA");
    ASSERT_EQ(open(0), OK);
    const std::pair<std::string, err> cases[] = {
        {answer(200, "<?xml version='1.0'?>\n<DeleteResult xmlns='x'/>"), OK},
        {answer(200, "<DeleteResult> <Deleted><Key>p q/a</Key></Deleted> </DeleteResult>"), OK},
        {answer(200, "<DeleteResult><Deleted/><Error><Key>p q/a</Key></Error></DeleteResult>"), ERR_NONEMPTY},
        {answer(200, "<DeleteResult><Deleted></DeleteResult>"), ERR_NONEMPTY},
        {answer(200, "<Error><Code>InternalError</Code></Error>"), ERR_IO},
        {answer(200), ERR_IO},
        {refusal(501, "NotImplemented"), ERR_IO}};
    for (const auto &[said, wanted] : cases) {
        server.says({said});
        EXPECT_EQ(b->remove_many(b, keys, 2, &why), wanted) << said;
    }
    EXPECT_PRED2(has, server.requests().back(), "POST /mail?delete= ");
    EXPECT_PRED2(has, server.requests().back(), "<Key>p q/b&amp;c</Key>");
    EXPECT_FALSE(has(server.requests().back(), "STANDARD_IA"));
}

TEST_F(S3, only_a_delete_marker_with_a_version_means_that_versions_are_kept)
{
    const std::pair<std::string, bool> cases[] = {
        {answer(204), false},
        {answer(204, "", "x-amz-delete-marker: true\r\nx-amz-version-id: 7\r\n"), true},
        {answer(204, "", "x-amz-delete-marker: true\r\nx-amz-version-id: null\r\n"), false},
        {refusal(404, "NoSuchKey"), false}};
    for (const auto &[said, wanted] : cases) {
        bool keeps = !wanted;
        server.says({said});
        EXPECT_EQ(b->keeps_versions(b, "k", &keeps, &why), OK);
        EXPECT_EQ(keeps, wanted) << said;
    }
}

TEST_F(S3, a_listing_follows_tokens_and_shows_each_item_once)
{
    server.says({page("a", "+/="), answer(200, "<ListBucketResult>"), answer(200), page("", "2"), page("b")});
    EXPECT_EQ(list(), OK);
    EXPECT_EQ(listed, "ab");
    EXPECT_PRED2(has, server.requests().at(3), "/mail?continuation-token=%2B%2F%3D&delimiter=%2F&list-type=2&");
    server.says({page("stop", "1")});
    EXPECT_EQ(list(), ERR_EXISTS);
}

TEST_F(S3, tokens_that_repeat_end_a_listing)
{
    for (int cycle : {1, 2, 5}) {
        Strings pages = {page("a", "start")};
        for (int i = 0; i < 20; i++) {
            pages.push_back(page("a", std::to_string(i % cycle)));
        }
        pages.push_back(page("a"));
        server.says(pages);
        EXPECT_EQ(list(), ERR_IO);
    }
}

TEST_F(S3, a_refusal_is_retried_if_the_file_has_changed)
{
    ASSERT_EQ(open(0), OK);
    server.says({answer(403), answer(200)}, [this](size_t) { write("second"); });
    EXPECT_EQ(get(), OK);
    EXPECT_PRED2(has, server.requests().at(1), "=second/");
    server.says({answer(403)}, [this](size_t n) { write(std::to_string(n)); });
    EXPECT_EQ(get(), ERR_PERM);
}

TEST_F(S3, an_expired_token_waits_a_while_for_a_new_one)
{
    const std::string expired = refusal(400, "ExpiredToken");
    server.says({expired, expired, answer(200), expired}, [this](size_t n) { write(n < 2 ? "first" : "second"); });
    EXPECT_EQ(get(), OK);
    EXPECT_PRED2(has, server.requests().at(2), "=second/");
    ASSERT_EQ(open(50), OK);
    EXPECT_EQ(get(), ERR_PERM);
}

TEST_F(S3, a_half_written_file_ends_no_request)
{
    write("");
    server.says({answer(200)});
    EXPECT_EQ(get(), OK);
    EXPECT_PRED2(has, server.requests().at(0), "=first/");
    write("sec");
    server.says({answer(403), answer(403), answer(200)}, [this](size_t n) { write(n < 2 ? "sec" : "second"); });
    EXPECT_EQ(get(), OK);
}

TEST_F(S3, a_bad_file_is_refused_at_the_start)
{
    write("a", "ca_bundle = " + folder + "/none");
    EXPECT_EQ(open(0, "https"), ERR_INVAL);
    write("b", "addressing_style = virtual");
    EXPECT_EQ(open(0), ERR_INVAL);
    std::filesystem::remove(folder + "/file");
    EXPECT_EQ(open(0), ERR_INVAL);
    for (const char *reason : {"/none cannot be read", "needs a host name", "/file: No such file"}) {
        EXPECT_PRED2(has, text_of(why), reason);
    }
}

TEST_F(S3, the_virtual_style_has_the_bucket_in_the_host)
{
    write("a", "addressing_style = virtual");
    const std::string url = "http://s3.test:" + std::to_string(server.port) + "/mail", file = folder + "/file";
    const s3_config cfg = {url.c_str(), file.c_str(), 0};
    SCOPED(s3_client_fini) s3_client client = {};
    ASSERT_EQ(s3_client_init(&client, &cfg, &why), OK);
    EXPECT_STREQ(client.session->host, "mail.s3.test");
    strcpy(client.session->host, "127.0.0.1"); /* in the place of DNS */
    server.says({answer(403)});
    for (const char *query : {"", "a=b"}) {
        const s3_request r = {"GET", "k", slice_str(query), {}, {}, {}, &object};
        EXPECT_EQ(s3_retry(&client, &r, &why), ERR_PERM);
    }
    EXPECT_PRED2(has, server.requests().at(0), "GET /k HTTP/1.1\r\nHost: mail.s3.test:");
    EXPECT_PRED2(has, server.requests().at(1), "GET /?a=b ");
}

TEST_F(S3, many_threads_share_a_bucket_while_its_file_changes)
{
    server.says({answer(204)}, [this](size_t n) { write(std::to_string(n / 50)); });
    std::vector<std::thread> threads(64);
    for (std::thread &t : threads) {
        t = std::thread([this] {
            SCOPED_BUF(reason, 1000);
            for (int i = 0; i < 3; i++) {
                EXPECT_EQ(b->remove(b, "k", &reason), OK);
            }
        });
    }
    for (std::thread &t : threads) {
        t.join();
    }
}

TEST_F(S3, any_allocation_may_fail)
{
    const struct {
        std::string answer;
        std::function<err()> run;
        err result;
    } operations[] = {
        {answer(200), [this] { return b->put(b, "k", slice_str("a"), &why); }, OK},
        {page("a"), [this] { return list(); }, OK},
        {refusal(400, "No"), [this] { return get(); }, ERR_IO},
    };
    for (const auto &operation : operations) {
        server.says({operation.answer});
        bool fired = true;
        for (uint64_t n = 1; fired && n < 1000; n++) {
            mem_fail_nth(n);
            err e = open(60000);
            if (e == OK) {
                e = operation.run();
            }
            fired = mem_fail_fired();
            mem_fail_nth(0);
            EXPECT_TRUE(e == operation.result || (fired && e == ERR_NOMEM)) << n << " " << err_name(e);
        }
        EXPECT_FALSE(fired);
    }
}

} // namespace
