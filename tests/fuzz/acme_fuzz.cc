/* ACME: any bytes as a request for a challenge, as a reply of the authority, and as each part of such a reply. */
#include <cstdlib>

extern "C" {
#include "frontend/acme/acme_key.h"
#include "frontend/acme/acme_parse.h"
#include "frontend/http/http_response.h"
#include "frontend/http/http_response.h"
#include "frontend/http/http_url.h"
#include "frontend/net/tls_identity.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void must_be_from(uint8_t lowest, slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        must(text.p[i] >= lowest && text.p[i] <= '~');
    }
}

void use_as_problem(const json_t *problem)
{
    SCOPED_BUF(text, 4096);
    acme_problem_describe(problem, &text);
    must(text.len > 0 && text.len < 400);
    must_be_from(' ', buf_slice(&text));
    must(acme_problem_limit(problem, "mail.example.test") <= ACME_LIMIT_OF_ACCOUNT);
}

void use_as_field(slice text)
{
    http_url url;
    if (http_url_parse(text, &url) == OK) {
        must(url.port != 0 && url.host[0] != '\0' && url.path.p[0] == '/');
        must_be_from('!', url.path);
        must_be_from('!', url.authority);
    }
    int64_t wait_s = http_retry_after_s(text, 1795000000);
    must(wait_s >= 0 && wait_s <= HTTP_RETRY_AFTER_S_MAX);
}

void use_as_chain(slice text)
{
    SCOPED_BUF(key, ACME_KEY_BYTES_MAX);
    SCOPED_BUF(why, 4096);
    tls_identity *id;
    must(acme_key_generate(&key) == OK);
    must(tls_identity_parse(text, buf_slice(&key), &id, &why) == ERR_TLS); /* no chain fits a new key */
    SCOPED_BUF(name, ACME_CERTIFICATE_ID_BYTES);
    if (acme_certificate_id(text, &name) == OK) {
        must_be_from('-', buf_slice(&name));
    }
}

void use_as_body(slice text)
{
    SCOPED_JSON(json) = http_json_parse(text, 0);
    const json_t *challenge = acme_http_challenge(json);
    must(challenge == nullptr || acme_is_base64url(slice_str(http_json_text(challenge, "token"))));
    use_as_field(slice_str(http_json_text(challenge, "url")));
    use_as_problem(json_object_get(challenge, "error"));
    use_as_problem(json);
    acme_window window;
    must(!acme_window_read(json, &window) || window.start_s < window.end_s);
}

void use_as_response(slice text)
{
    SCOPED_BUF(body, 4096);
    SCOPED_BUF(fields, 4096);
    http_response response = {};
    response.body = &body;
    response.fields = &fields;
    if (http_response_feed(&response, &text) == OK) {
        use_as_field(http_response_field(&response, "Location"));
        use_as_field(http_response_field(&response, "Retry-After"));
        use_as_body(buf_slice(&body));
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice all = slice_make(data, size);
    char token[ACME_TOKEN_BYTES_MAX + 1];
    must(!acme_path_token(all, token) || acme_is_base64url(slice_str(token)));
    use_as_response(all);
    use_as_body(all);
    use_as_field(all);
    use_as_chain(all);
    return 0;
}
