/* S3: any bytes as a URL, a credentials file, a page of a listing and an answer that refuses. */
#include <cstdlib>

extern "C" {
#include "frontend/http/http_field.h"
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

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const slice text = slice_make(data, size);
    SCOPED_BUF(why, 2048);
    use_as_settings(text, &why);
    use_as_page(text);
    use_as_refusal(text, &why);
    for (size_t i = 0; i < why.len; i++) {
        must(why.base[i] >= ' ' && why.base[i] <= '~');
    }
    return 0;
}
