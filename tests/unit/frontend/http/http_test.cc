#include <gtest/gtest.h>

extern "C" {
#include "frontend/http/http_response.h"
#include "frontend/http/http_url.h"
#include "proto/base/scope.h"
}

namespace
{

std::string text_of(slice s)
{
    return std::string(s.p, s.p + s.n);
}

std::string read_cut(const std::string &wire, size_t cut)
{
    SCOPED_BUF(body, 16);
    http_response h = {};
    h.body = &body;
    slice input = slice_make(wire.data(), cut);
    err e = http_response_feed(&h, &input);
    if (e == OK) {
        input.n += wire.size() - cut;
        e = http_response_feed(&h, &input);
    }
    if (e != OK) {
        return err_name(e);
    }
    std::string text(body.base, body.base + body.len);
    return std::to_string(h.status) + " " + text + (h.stage == HTTP_COMPLETE ? "" : "...");
}

TEST(HttpResponse, reads_the_same_at_every_split)
{
    const std::string ok = "HTTP/1.1 200 OK\r\n";
    const std::string chunked = ok + "Transfer-Encoding: chunked\r\n\r\n";
    const std::pair<std::string, std::string> cases[] = {
        {ok + "content-length: 3\r\n\r\nabcdef", "200 abc"},
        {ok + "Content-Length: 4\r\n\r\nabc", "200 abc..."},
        {"HTTP/1.0 404\nContent-Length: 0\n\n", "404 "},
        {"HTTP/1.1 204 No Content\r\n\r\n", "204 "},
        {"HTTP/1.1 103 Early\r\nLink: x\r\n\r\n" + ok + "\r\nabc", "200 abc..."},
        {chunked + "2;x=y\r\nab\r\nA\r\n0123456789\r\n0\r\n\r\n", "200 ab0123456789"},
        {chunked + "2\r\nabc\r\n", "ERR_PROTOCOL"},
        {chunked + "-1\r\n", "ERR_PROTOCOL"},
        {chunked + "10000000000000000\r\n", "ERR_PROTOCOL"},
        {ok + "Content-Length: 1\r\nContent-Length: 2\r\n", "ERR_PROTOCOL"},
        {ok + "Transfer-Encoding: gzip, chunked\r\n", "ERR_PROTOCOL"},
        {"220 mx.a.test ESMTP\r\n", "ERR_PROTOCOL"},
        {ok + "\r\n" + std::string(17, 'x'), "ERR_LIMIT"},
    };
    for (const auto &[wire, want] : cases) {
        for (size_t cut = 0; cut <= wire.size(); cut++) {
            ASSERT_EQ(want, read_cut(wire, cut)) << wire << " cut at " << cut;
        }
    }
    EXPECT_EQ("ERR_LIMIT", read_cut(ok + std::string(70000, 'x'), 100));
}

TEST(HttpResponse, keeps_the_fields_of_the_final_response)
{
    SCOPED_BUF(body, 16);
    SCOPED_BUF(fields, 100);
    http_response h = {};
    h.body = &body;
    h.fields = &fields;
    slice input = slice_str("HTTP/1.1 103 Early\r\nLink: x\r\n\r\n"
                            "HTTP/1.1 201 Created\r\nlocation:  https://a.test:1/x;y \r\nLocation: second\r\n\r\n");
    ASSERT_EQ(OK, http_response_feed(&h, &input));
    EXPECT_EQ("https://a.test:1/x;y", text_of(http_response_field(&h, "Location")));
    EXPECT_EQ("", text_of(http_response_field(&h, "Link")));
}

std::string parts_of(const std::string &text)
{
    http_url url;
    if (http_url_parse(slice_make(text.data(), text.size()), &url) != OK) {
        return "refused";
    }
    return url.host + (" " + std::to_string(url.port)) + " " + text_of(url.authority) + " " + text_of(url.path);
}

TEST(HttpUrl, is_https_and_cannot_break_out_of_a_request)
{
    EXPECT_EQ("a.test 443 a.test /", parts_of("HTTPS://a.test"));
    EXPECT_EQ("::1 14000 [::1]:14000 /dir?x=/", parts_of("https://[::1]:14000/dir?x=/"));
    for (const std::string &bad : std::vector<std::string>{
             "", "https://", "http://a.test/", "https:///x", "https://u@a.test/", "https://a.test:0/",
             "https://a.test/a b", "https://a.test/\r\nX: y", "https://a.test/#x", "https://a.test/\xc3\xa4",
             std::string("https://a.test/\0x", 17), "https://a.test/" + std::string(HTTP_URL_BYTES, 'x')}) {
        EXPECT_EQ("refused", parts_of(bad)) << bad;
    }
}

} // namespace
