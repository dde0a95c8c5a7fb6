/* S3: any bytes as a URL, a credentials file, a page of a listing and an answer that refuses. They
 * are also the answers of a store to each call of a bucket, which has the same result however they are cut. */
#include <cstdlib>
#include <string>

extern "C" {
#include "frontend/http/http_field.h"
#include "frontend/http/http_pool.h"
#include "frontend/s3/s3.h"
#include "frontend/s3/s3_page.h"
#include "frontend/s3/s3_refusal.h"
#include "frontend/s3/s3_url.h"
#include "proto/base/scope.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void use_as_settings(slice text, buf *why)
{
    s3_url url;
    s3_credentials c;
    http_proxy proxy;
    if (s3_url_parse_proxy(text, &proxy, why) == OK) {
        must(http_field_value_valid(slice_str(proxy.host)) && (proxy.port == 0) == (text.n == 0));
    }
    if (s3_url_parse(text, &url, why) == OK) {
        must(http_field_value_valid(slice_str(url.authority)) && url.bucket[0] != '\0');
        must(url.prefix[0] == '\0' || s3_url_path_valid(slice_str(url.prefix)));
    }
    if (s3_credentials_parse(text, &c, why) == OK) {
        must(http_field_value_valid(slice_str(c.token)) && http_token_valid(slice_str(c.region)));
    }
}

err check_item(void *, const bucket_item *item)
{
    must(strncmp(item->key, "p/", 2) == 0 && strlen(item->key) <= BUCKET_KEY_BYTES);
    return OK;
}

void use_as_page(slice text)
{
    SCOPED_BUF(token, S3_TOKEN_BYTES_MAX);
    const bucket_listing listing = {"p/", false, check_item, nullptr};
    const err e = s3_page_read(text, &listing, &token);
    must(e == OK || e == ERR_INVAL || e == ERR_LIMIT);
}

void use_as_refusal(slice text, buf *why)
{
    static const s3_credentials credentials = {};
    SCOPED_BUF(body, 4096);
    SCOPED_BUF(fields, 4096);
    http_response response = {};
    response.body = &body;
    response.fields = &fields;
    if (http_response_feed(&response, &text) == OK) {
        const err e = s3_refusal_explain(&response, &credentials, why);
        must(e != OK && e != ERR_LIMIT && (e != ERR_NOTFOUND || response.status == 404));
    }
}

slice unread; /* of the store's answers */
size_t piece;

err note_item(void *out, const bucket_item *item)
{
    must(check_item(nullptr, item) == OK && strlen(item->key) < BUCKET_KEY_BYTES);
    return buf_append_str(static_cast<buf *>(out), item->key);
}

err (*const calls[])(bucket *, buf *, buf *) = {
    [](bucket *b, buf *, buf *why) { return b->put(b, "k", slice_str("content"), why); },
    [](bucket *b, buf *, buf *why) { return b->remove(b, "k", why); },
    [](bucket *b, buf *, buf *why) {
        const char *const keys[] = {"k", "l"};
        return b->remove_many(b, keys, 2, why);
    },
    [](bucket *b, buf *out, buf *why) { return b->get(b, "k", out, why); },
    [](bucket *b, buf *out, buf *why) {
        const err e = b->get_range(b, {"k", 2, 4, nullptr}, out, why);
        must(out->len <= 4);
        return e;
    },
    [](bucket *b, buf *out, buf *why) {
        const bucket_listing listing = {"p/", true, note_item, out};
        return b->list(b, &listing, why);
    },
};

std::string results_of_calls(slice answers, size_t piece_bytes, buf *why)
{
    static bucket *store;
    const s3_config config = {"http://127.0.0.1/mail", "credentials", 0, nullptr};
    std::string results;
    must(store != nullptr || s3_open(&config, &store, why) == OK);
    piece = piece_bytes;
    for (const auto call : calls) {
        SCOPED_BUF(out, 4096);
        unread = answers;
        const err e = call(store, &out, why);
        results += e == OK ? std::string(out.base, out.base + out.len) + "\n" : err_name(e);
    }
    return results;
}

} // namespace

extern "C" err __wrap_file_read(const char *, buf *out, buf *)
{
    return buf_append_str(out, "[default]\naws_access_key_id = a\naws_secret_access_key = b\n");
}

extern "C" err __wrap_http_pool_fetch(http_pool *, const http_client_request *r, http_response *response, buf *)
{
    must(http_field_value_valid(r->path) && slice_find(r->path, ' ') == r->path.n); /* it may have the store's token */
    for (slice in = slice_sub(unread, 0, 0); response->stage != HTTP_COMPLETE;) {
        if (in.n == unread.n) {
            return response->stage == HTTP_BODY_UNTIL_CLOSE ? OK : ERR_CLOSED;
        }
        in = slice_sub(unread, 0, in.n + piece);
        const size_t offered = in.n;
        TRY(http_response_feed(response, &in));
        unread = slice_sub(unread, offered - in.n, unread.n);
    }
    return OK;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const slice text = slice_make(data, size);
    SCOPED_BUF(why, 1 << 20);
    use_as_settings(text, &why);
    use_as_page(text);
    use_as_refusal(text, &why);
    if (slice_istarts_with(text, "HTTP/")) { /* signing the requests is slow */
        must(results_of_calls(text, size, &why) == results_of_calls(text, size % 13 + 1, &why));
    }
    for (size_t i = 0; i < why.len; i++) {
        must(why.base[i] >= ' ' && why.base[i] <= '~');
    }
    return 0;
}
