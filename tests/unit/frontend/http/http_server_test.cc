extern "C" {
#include "frontend/http/http_server.h"
}

#include <memory>

extern "C" {
#include "proto/base/scope.h"
}

#include "tests/unit/frontend/net/net_fixture.h"

using net_test::Client;

const struct conn_proto net_test::line_proto = {}; /* the fixture's default, which no test here uses */

namespace
{

const std::string GET = "GET / HTTP/1.1\r\nHost: a\r\n";
const std::string POST = "POST / HTTP/1.1\r\nHost: a\r\n";
const std::string CHUNKED = POST + "Transfer-Encoding: chunked\r\n\r\n";

std::string str(slice s)
{
    return std::string(s.p, s.p + s.n);
}

/* --- the parser --- */

err feed(http_request *r, slice *input)
{
    for (size_t before = SIZE_MAX; r->stage != HTTP_REQUEST_COMPLETE && input->n < before;) {
        before = input->n;
        TRY(http_request_feed(r, input));
    }
    return OK;
}

/* "METHOD host path?query [body] rest", with " keep" and " continue"; "more"; or the status of a refusal. */
std::string parse(const std::string &wire, size_t cut, bool lenient = false)
{
    SCOPED(http_request_fini) http_request r = {};
    http_request_init(&r, 16);
    r.lenient = lenient;
    slice input = slice_make(wire.data(), cut);
    err e = feed(&r, &input);
    input.n += wire.size() - cut;
    if (e != OK || feed(&r, &input) != OK) {
        return std::to_string(r.refusal);
    }
    if (r.stage != HTTP_REQUEST_COMPLETE) {
        return "more";
    }
    return str(r.method) + " " + str(http_request_host_name(&r)) + " " + str(r.path) + "?" + str(r.query) + " [" +
           str(buf_slice(&r.body)) + "]" + str(input) + (r.keep_alive ? " keep" : "") +
           (r.expects_continue ? " continue" : "");
}

void expect_at_every_split(const std::vector<std::pair<std::string, std::string>> &cases, bool lenient = false)
{
    for (const auto &[wire, want] : cases) {
        for (size_t cut = 0; cut <= wire.size(); cut++) {
            ASSERT_EQ(want, parse(wire, cut, lenient)) << wire << " cut at " << cut;
        }
    }
}

TEST(HttpRequest, reads_the_same_at_every_split)
{
    expect_at_every_split({
        {"\r\nGET /a%20b?x=1?y HTTP/1.1\r\nhost:\tA.test.:8443 \r\n\r\nGET", "GET A.test /a%20b?x=1?y []GET keep"},
        {"HEAD / HTTP/1.0\r\n\r\n", "HEAD  /? []"},
        {"GET hTTps://[::1]:1?q HTTP/1.1\r\nHost: other\r\n\r\n", "GET [::1] /?q [] keep"},
        {GET + "Connection: TE\r\nConnection: x, Close\r\n\r\n", "GET a /? []"},
        {POST + "Content-Length: 3\r\nExpect: 100-Continue\r\n\r\nabcdef", "POST a /? [abc]def keep continue"},
        {POST + "Content-Length: 4\r\n\r\nabc", "more"},
        {CHUNKED + "2;x=y\r\nab\r\nA\r\n0123456789\r\n0\r\nSum: 1\r\n\r\nx", "POST a /? [ab0123456789]x keep"},
        {CHUNKED + "0\r\n", "more"},
    });
}

TEST(HttpRequest, refuses_what_a_proxy_could_read_in_another_way)
{
    expect_at_every_split({
        {"GET / HTTP/1.1\nHost: a\r\n\r\n", "400"},
        {GET + "\n", "400"},
        {GET + "A: b\rContent-Length: 1\r\n\r\n", "400"},
        {GET + "A: b\r\n c\r\n\r\n", "400"},
        {GET + "Content-Length : 1\r\n\r\nx", "400"},
        {GET + std::string("A: \0\r\n\r\n", 8), "400"},
        {GET + "\r\r\nContent-Length: 1\r\n\r\n", "400"},
        {GET + "Host: b\r\n\r\n", "400"},
        {GET + "Authorization: a\r\nAuthorization: b\r\n\r\n", "400"},
        {"GET / HTTP/1.1\r\n\r\n", "400"},
        {"GET / HTTP/1.1\r\nHost: a/b\r\n\r\n", "400"},
        {"GET http://u@a/ HTTP/1.0\r\n\r\n", "400"},
        {"GET  / HTTP/1.0\r\n\r\n", "400"},
        {"GET /\xc3\xa4 HTTP/1.0\r\n\r\n", "400"},
        {"GET a HTTP/1.0\r\n\r\n", "400"},
        {"GET /\r\n\r\n", "400"},
        {"\x16\x03\x01", "400"},
        {"GET / HTTP/2.0\r\n\r\n", "505"},
        {POST + "Content-Length: 1\r\nContent-Length: 1\r\n\r\nx", "400"},
        {POST + "Content-Length: +1\r\n\r\nx", "400"},
        {POST + "Content-Length:\r\n\r\n", "400"},
        {POST + "Content-Length: 18446744073709551617\r\n\r\nx", "400"},
        {POST + "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
        {"POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
        {POST + "Transfer-Encoding: gzip, chunked\r\n\r\n", "501"},
        {POST + "Expect: more\r\n\r\n", "417"},
        {CHUNKED + "1\nx\r\n", "400"},
        {CHUNKED + "1;a\rb\r\n", "400"},
        {CHUNKED + " 1\r\n", "400"},
        {CHUNKED + "0x1\r\n", "400"},
        {CHUNKED + "1\r\nxy\r\n", "400"},
        {CHUNKED + "0\r\nGET / HTTP/1.1\r\n", "400"},
    });
}

TEST(HttpRequest, head_and_body_have_limits)
{
    const std::string start = GET + "A: ", longest(HTTP_HEAD_BYTES_MAX - start.size() - 4, 'x');
    EXPECT_EQ("GET a /? [] keep", parse(start + longest + "\r\n\r\n", 99));
    EXPECT_EQ("431", parse(start + longest + "x\r\n\r\n", 99));
    EXPECT_EQ("414", parse("GET /" + std::string(HTTP_HEAD_BYTES_MAX, 'x'), 99));
    EXPECT_EQ("413", parse(CHUNKED + "1;" + longest, 99));
    expect_at_every_split(
        {{POST + "Content-Length: 17\r\n\r\n", "413"}, {CHUNKED + "10\r\n0123456789abcdef\r\n1\r\nx", "413"}});
}

TEST(HttpRequest, the_lenient_parser_takes_what_people_type)
{
    expect_at_every_split({{"GET /readyz\r\n\r\n", "GET  /readyz? []"},
                           {"GET /readyz HTTP/1.1\n\n", "GET  /readyz? []"},
                           {"GET /readyz?a HTTP/1.1 \nHost : x\r\nContent-Length: 9\r\n\r\n\n", "GET  /readyz?a []\n"}},
                          true);
}

TEST(HttpRequest, escapes_are_decoded_and_bad_ones_refused)
{
    SCOPED_BUF(name, 8);
    SCOPED_BUF(value, 8);
    slice query = slice_str("&a%3D=b+%2b=&c&d=%00&e=%4&f=123456789");
    std::string all;
    for (err e; (e = http_query_next(&query, &name, &value)) != ERR_NOTFOUND;) {
        all += (e == OK ? str(buf_slice(&name)) + ":" + str(buf_slice(&value)) : err_name(e)) + "|";
    }
    EXPECT_EQ("a=:b +=|c:|ERR_INVAL|ERR_INVAL|ERR_LIMIT|", all);
    buf_reset(&value);
    ASSERT_EQ(OK, http_percent_decode(http_query_find(slice_str("xa=1&A=a+b%2F"), "a"), &value));
    EXPECT_EQ("a+b/", str(buf_slice(&value)));
}

/* --- the server --- */

constexpr size_t LARGE_BYTES = 32 << 20;
std::atomic<int> large_ended;

err serve(struct http_exchange *x)
{
    const std::string path = str(x->request.path);
    if (path == "/fail") {
        return ERR_NOTFOUND;
    }
    if (path == "/nomem") {
        return ERR_NOMEM;
    }
    if (path == "/mute") {
        return OK;
    }
    if (path == "/inject") {
        EXPECT_EQ(ERR_INVAL, http_answer_field(x, "A", "b\r\nEvil: 1"));
        EXPECT_EQ(ERR_INVAL, http_answer_field(x, "Evil: 1\r\nA", "b"));
        TRY(http_answer_field(x, "Cache-Control", "no-cache"));
        return http_respond(x, 204, nullptr, slice_str("Evil"));
    }
    if (path == "/large") {
        const std::string large(LARGE_BYTES, 'x');
        large_ended = http_respond(x, 200, nullptr, slice_make(large.data(), large.size()));
        return OK;
    }
    const std::string text = path + " " + str(slice_sub(buf_slice(&x->request.body), 0, 16));
    return http_respond_text(x, 200, text.c_str());
}

err admit(struct http_exchange *x)
{
    return slice_eq_str(x->request.path, "/closed") ? http_respond_text(x, 401, "no") : OK;
}

class HttpServer : public testing::Test
{
  protected:
    http_server server = {};
    std::unique_ptr<net_test::Server> net;

    HttpServer()
    {
        server.proto = {"test",
                        nullptr,
                        sizeof(struct http_exchange),
                        HTTP_HEAD_BYTES_MAX,
                        0,
                        http_server_open,
                        http_server_input,
                        http_server_event,
                        http_server_close,
                        nullptr};
        server.serve = serve;
        server.admit = admit;
        server.body_bytes_max = 2 * HTTP_SERVER_BODIES_BYTES_MAX;
        server.idle_ms = 60000;
    }
    Client connect(const std::string &request = "")
    {
        if (net == nullptr) {
            net_test::Server::Options options;
            options.proto = &server.proto;
            options.stall_ms = 60000;
            net = std::make_unique<net_test::Server>(IO_BACKEND_EPOLL, options);
        }
        Client c(net->port());
        c.send(request);
        return c;
    }
};

/* "200 body", with " close" if the answer says so. */
std::string answer(Client &c, bool with_body = true)
{
    const std::string first = c.line();
    std::string closing;
    size_t length = 0;
    if (first[0] == '<') {
        return first;
    }
    for (std::string line = c.line(); !line.empty() && line[0] != '<'; line = c.line()) {
        sscanf(line.c_str(), "Content-Length: %zu", &length);
        closing += line == "Connection: close" ? " close" : "";
    }
    return first.substr(9, 4) + (with_body ? c.exactly(length) : std::to_string(length)) + closing;
}

TEST_F(HttpServer, answers_pipelined_requests_in_order_until_one_closes)
{
    Client c = connect("HEAD /1 HTTP/1.1\r\nHost: a\r\n\r\n" + CHUNKED + "2\r\nab\r\n0\r\n\r\n" + POST +
                       "Content-Length: 1\r\nConnection: close\r\n\r\nc" + GET + "\r\n");
    EXPECT_EQ("200 3", answer(c, false));
    EXPECT_EQ("200 / ab", answer(c));
    EXPECT_EQ("200 / c close", answer(c));
    EXPECT_EQ("<eof>", answer(c));
}

TEST_F(HttpServer, a_body_is_invited_only_if_the_owner_admits_it)
{
    const std::string fields = " HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 27\r\n\r\n";
    Client c = connect("PUT /open" + fields);
    EXPECT_EQ("100 ", answer(c));
    c.send(std::string(27, 'x') + "PUT /closed" + fields + GET + "\r\n");
    EXPECT_EQ("200 /open xxxxxxxxxxxxxxxx", answer(c));
    EXPECT_EQ("401 no close", answer(c));
    EXPECT_EQ("<eof>", answer(c)) << "the body is not taken for a request";
}

TEST_F(HttpServer, nothing_is_served_after_a_failure)
{
    for (const std::string start : {"GET /fail", "GET /mute", "GET bad"}) {
        Client c = connect(start + " HTTP/1.1\r\nHost: a\r\n\r\n" + GET + "\r\n");
        EXPECT_EQ(start == "GET bad" ? "400" : "500", answer(c).substr(0, 3));
        EXPECT_EQ("<eof>", answer(c));
    }
}

TEST_F(HttpServer, a_lack_of_memory_is_a_temporary_error)
{
    Client c = connect("GET /nomem HTTP/1.1\r\nHost: a\r\n\r\n");
    EXPECT_EQ("503", answer(c).substr(0, 3));
}

TEST_F(HttpServer, a_field_cannot_add_another)
{
    const std::string all = connect("GET /inject HTTP/1.0\r\n\r\n").rest();
    EXPECT_EQ("HTTP/1.1 204 No Content\r\nCache-Control: no-cache\r\n", all.substr(0, 50));
    for (const char *absent : {"Evil", "no-store", "Content-Length"}) {
        EXPECT_EQ(std::string::npos, all.find(absent)) << all;
    }
}

TEST_F(HttpServer, a_byte_now_and_then_does_not_extend_the_time)
{
    server.head_ms = server.body_ms = server.idle_ms = 300;
    Client silent = connect(), idle = connect(GET + "\r\n");
    for (const std::string &start : {GET + "A: ", POST + "Content-Length: 999\r\n\r\n"}) {
        Client c = connect(start);
        pollfd answered = {c.fd(), POLLIN, 0};
        int sent = 0;
        while (sent < 200 && poll(&answered, 1, 50) == 0) {
            sent += c.send("x");
        }
        EXPECT_LT(sent, 200);
        EXPECT_EQ("408", answer(c).substr(0, 3));
    }
    EXPECT_EQ("<eof>", answer(silent));
    EXPECT_EQ("200 / ", answer(idle));
    EXPECT_EQ("<eof>", answer(idle));
}

TEST_F(HttpServer, a_slow_reader_is_cut_off)
{
    server.body_ms = 200;
    large_ended = OK;
    Client c = connect("GET /large HTTP/1.0\r\n\r\n");
    EXPECT_TRUE(eventually([&] { return c.exactly(1024), large_ended == ERR_CLOSED; }));
}

TEST_F(HttpServer, large_bodies_share_a_budget_and_give_it_back)
{
    const std::string mebibyte(1 << 20, 'x');
    Client c = connect(POST + "Content-Length: " + std::to_string(server.body_bytes_max) + "\r\n\r\n");
    for (size_t sent = 0; sent <= HTTP_SERVER_BODIES_BYTES_MAX; sent += mebibyte.size()) {
        c.send(mebibyte);
    }
    EXPECT_EQ("503", answer(c).substr(0, 3));
    EXPECT_EQ("<eof>", answer(c));
    Client next = connect(POST + "Content-Length: 1048576\r\n\r\n" + mebibyte);
    EXPECT_EQ("200", answer(next).substr(0, 3));
}

TEST_F(HttpServer, a_drain_waits_only_for_requests_whose_head_has_come)
{
    Client idle = connect(GET + "\r\n"), half = connect(GET + "\r\n" + GET);
    Client begun = connect(POST + "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n");
    EXPECT_EQ("200 / 200 / 100 ", answer(idle) + answer(half) + answer(begun).substr(0, 4));
    std::thread drain([&] { server_drain(net->server, 60000); });
    EXPECT_EQ("<eof><eof>", answer(idle) + answer(half));
    begun.send("ab");
    EXPECT_EQ("200 / ab close", answer(begun));
    for (Client *c : {&idle, &half, &begun}) {
        c->shut();
    }
    drain.join();
}

} // namespace
