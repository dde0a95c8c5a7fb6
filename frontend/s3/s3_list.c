#include "frontend/s3/s3_list.h"

#include <stdio.h>

#include "frontend/http/http_request.h"
#include "frontend/s3/s3_page.h"
#include "frontend/s3/s3_retry.h"
#include "frontend/s3/s3_sign.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"

#define PAGE_BYTES_MAX (8 * 1024 * 1024) /* for 1,000 of the longest keys, escaped */
#define EMPTY_PAGES_MAX 10000            /* in a row; a bucket with many delete markers has some */
#define ROOT_TAG "<ListBucketResult"

struct pager {
    struct s3_client *client;
    const struct bucket_listing *listing;
    char prefix[2 * BUCKET_KEY_BYTES]; /* the URL's, and then the listing's */
    struct buf *token;
    uint64_t pages, empty_pages;
    /* Hashes of the last token, and of the one after page 1, 2, 4, 8 and so on. That finds any cycle (Brent). */
    uint64_t last_token, marked_token;
};

static enum err pager_note_item(void *ctx, const struct bucket_item *item)
{
    struct pager *p = ctx;
    (void)item;
    p->empty_pages = 0;
    return OK;
}

/* Leaves out keys that bucket.h cannot express, and the object by which some tools mark the listed folder itself. */
static enum err pager_pass_item(void *ctx, const struct bucket_item *item)
{
    const struct pager *p = ctx;
    const char *key = item->key + strlen(p->client->url.prefix);
    if (key[0] == '/' || strlen(key) >= BUCKET_KEY_BYTES || strcmp(item->key, p->prefix) == 0) {
        return OK;
    }
    return p->listing->visit(p->listing->ctx,
                             &(struct bucket_item){.key = key, .bytes = item->bytes, .cold_class = item->cold_class});
}

static enum err pager_advance(struct pager *p, struct buf *why)
{
    if (p->token->len == 0) {
        return OK;
    }
    const uint64_t hash = hash_table_key(p->token->base, p->token->len);
    if (hash == p->last_token || hash == p->marked_token) {
        return EXPLAIN(why, ERR_HERE(ERR_IO),
                       "the bucket listing does not end: the server repeats a continuation token");
    }
    if (p->empty_pages++ > EMPTY_PAGES_MAX) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "the bucket listing does not end: the server sends only empty pages");
    }
    p->last_token = hash;
    p->pages++;
    if ((p->pages & (p->pages - 1)) == 0) {
        p->marked_token = hash;
    }
    return OK;
}

/* The whole page is checked before the caller sees an item, so that another attempt shows none twice. */
static enum err pager_check(void *ctx, const struct http_response *response, struct buf *why)
{
    struct pager *p = ctx;
    const struct slice text = buf_slice(response->body);
    if (response->status != 200 || (text.n > 0 && memmem(text.p, text.n, ROOT_TAG, strlen(ROOT_TAG)) == NULL)) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "the answer is not an S3 listing (check the URL's endpoint)");
    }
    const struct bucket_listing dry_run = {.prefix = p->prefix, .visit = pager_note_item, .ctx = p};
    const enum err e = s3_page_read(text, &dry_run, p->token);
    if (e == ERR_INVAL || e == ERR_LIMIT) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the bucket listing is incomplete or malformed");
    }
    TRY(e);
    return pager_advance(p, why);
}

static enum err pager_fetch(struct pager *p, struct buf *page, struct buf *why)
{
    SCOPED_BUF(query, S3_HEAD_BYTES_MAX);
    if (p->token->len > 0) {
        TRY(buf_append_str(&query, "continuation-token="));
        TRY(http_percent_encode(&query, buf_slice(p->token)));
        TRY(buf_append_u8(&query, '&'));
    }
    if (p->listing->shallow) {
        TRY(buf_append_str(&query, "delimiter=%2F&"));
    }
    TRY(buf_append_str(&query, "list-type=2&max-keys=1000&prefix="));
    TRY(http_percent_encode(&query, slice_str(p->prefix)));
    const struct s3_request r = {.method = "GET",
                                 .key = p->listing->prefix,
                                 .query = buf_slice(&query),
                                 .answer = page,
                                 .check = pager_check,
                                 .ctx = p};
    return s3_retry(p->client, &r, why);
}

enum err s3_list(struct s3_client *c, const struct bucket_listing *listing, struct buf *why)
{
    SCOPED_BUF(page, PAGE_BYTES_MAX);
    SCOPED_BUF(token, S3_TOKEN_BYTES_MAX);
    struct pager p = {.client = c, .listing = listing, .token = &token};
    const struct bucket_listing whole_keys = {.prefix = p.prefix, .visit = pager_pass_item, .ctx = &p};
    (void)snprintf(p.prefix, sizeof(p.prefix), "%s%s", c->url.prefix, listing->prefix);
    do {
        TRY(pager_fetch(&p, &page, why));
        TRY(s3_page_read(buf_slice(&page), &whole_keys, &token));
    } while (token.len > 0);
    return OK;
}
