#include "frontend/s3/s3_delete.h"

#include "frontend/http/http_xml.h"
#include "frontend/s3/s3_retry.h"
#include "frontend/s3/s3_sign.h"
#include "proto/base/bom.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define DOCUMENT_BYTES_MAX (8 * 1024 * 1024) /* Enough for 1,000 of the longest keys, escaped. */

/* A store might resolve ".." in a key, and then delete an object outside the URL's prefix. */
static enum err document_key_add(const struct s3_url *url, struct slice key, struct buf *out)
{
    if (key.n >= BUCKET_KEY_BYTES || !s3_url_path_valid(key)) {
        return ERR_INVAL;
    }
    TRY(buf_append_str(out, "<Object><Key>"));
    TRY(http_xml_escape(slice_str(url->prefix), out));
    TRY(http_xml_escape(key, out));
    return buf_append_str(out, "</Key></Object>");
}

static enum err document_write(const struct s3_url *url, const char *const *keys, size_t n, struct buf *out)
{
    TRY(buf_append_str(out, "<Delete><Quiet>true</Quiet>"));
    for (size_t i = 0; i < n; i++) {
        TRY(document_key_add(url, slice_str(keys[i]), out));
    }
    return buf_append_str(out, "</Delete>");
}

/* The status is 200 even if no object was deleted. The answer then has an Error element for each of them. */
static enum err deletion_check(void *ctx, const struct http_response *response, struct buf *why)
{
    struct slice text = bom_skip(buf_slice(response->body));
    struct http_xml_element root;
    (void)ctx;
    if (response->status != 200 || http_xml_next(&text, &root) != OK || !slice_eq_str(root.name, "DeleteResult")) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "the answer is not the result of an S3 deletion");
    }
    for (struct slice rest = slice_trim(root.content); rest.n > 0;) {
        struct http_xml_element child;
        if (http_xml_next(&rest, &child) != OK || !slice_eq_str(child.name, "Deleted")) {
            return EXPLAIN(why, ERR_NONEMPTY, "the store has not deleted all the requested objects");
        }
    }
    return OK;
}

enum err s3_delete_many(struct s3_client *c, const char *const *keys, size_t n, struct buf *why)
{
    SCOPED_BUF(document, DOCUMENT_BYTES_MAX);
    SCOPED_BUF(md5, S3_HEAD_BYTES_MAX);
    SCOPED_BUF(answer, DOCUMENT_BYTES_MAX);
    const enum err e = document_write(&c->url, keys, n, &document);
    if (e == ERR_INVAL || e == ERR_LIMIT) {
        return EXPLAIN(why, ERR_NONEMPTY, "an object's key cannot be sent in a request that deletes many objects");
    }
    TRY(e);
    TRY(s3_sign_md5(buf_slice(&document), &md5));
    const struct s3_request r = {.method = "POST",
                                 .key = "",
                                 .query = slice_str("delete="),
                                 .content = buf_slice(&document),
                                 .content_md5 = buf_slice(&md5),
                                 .answer = &answer,
                                 .check = deletion_check,
                                 .omits_class = true};
    return s3_retry(c, &r, why);
}
