/* Any bytes as a client's stream of HTTP requests, which reads the same however it is cut, and as Outlook's XML. */
#include <string>

extern "C" {
#include "frontend/http/http_xml.h"
#include "frontend/http/http_field.h"
#include "frontend/http/http_request.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

namespace
{

constexpr size_t BODY_BYTES_MAX = 4096;

std::string text_of(slice s)
{
    return std::string(s.p, s.p + s.n);
}

std::string describe(const http_request &r)
{
    SCOPED_BUF(name, HTTP_HEAD_BYTES_MAX);
    SCOPED_BUF(value, HTTP_HEAD_BYTES_MAX);
    ASSERT(http_token_valid(r.method) && r.path.p[0] == '/' && r.body.len <= BODY_BYTES_MAX);
    ASSERT(http_field_value_valid(r.path) && http_field_value_valid(http_request_host_name(&r)));
    ASSERT(http_field_value_valid(http_request_field(&r, "Authorization")));
    for (slice query = r.query; http_query_next(&query, &name, &value) != ERR_NOTFOUND;) {
        ASSERT(slice_find(buf_slice(&value), 0) == value.len);
    }
    return text_of(buf_slice(&r.head)) + text_of(buf_slice(&r.body)) + "|";
}

/* All requests of the stream, which comes in pieces of `step` bytes. */
std::string read_all(slice all, size_t step, bool lenient)
{
    std::string found;
    size_t at = 0, end = 0;
    for (;;) {
        SCOPED(http_request_fini) http_request r = {};
        http_request_init(&r, BODY_BYTES_MAX);
        r.lenient = lenient;
        while (r.stage != HTTP_REQUEST_COMPLETE) {
            slice input = slice_sub(all, at, end);
            const size_t had = input.n;
            if (http_request_feed(&r, &input) != OK) {
                ASSERT(r.refusal >= 400 && r.why != nullptr);
                return found + std::to_string(r.refusal);
            }
            at += had - input.n;
            if (input.n == had && end >= all.n) {
                return found;
            }
            end += input.n == had ? step : 0;
        }
        found += describe(r);
    }
}

void xml_check(slice text)
{
    SCOPED_BUF(element, 8 * text.n + 16);
    SCOPED_BUF(back, text.n);
    (void)!http_xml_text(text, "EMailAddress", &back);
    buf_reset(&back);
    if (buf_append_str(&element, "<a>") == OK && http_xml_escape(text, &element) == OK) {
        ASSERT(http_xml_text(buf_slice(&element), "a", &back) == OK);
        ASSERT(slice_eq(buf_slice(&back), slice_trim(text)));
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const slice all = slice_make(data, size);
    for (bool lenient : {false, true}) {
        ASSERT(read_all(all, size, lenient) == read_all(all, 1 + size / 64, lenient));
    }
    xml_check(all);
    return 0;
}
