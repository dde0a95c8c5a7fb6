#include "deploy/config/connections/archive_keys.h"

#include "frontend/http/http_proxy.h"
#include "frontend/s3/s3.h"
#include "frontend/s3/s3_url.h"
#include "proto/base/explain.h"

static enum err bucket_check(struct s3_config cfg, size_t bucket, const char *credentials_key, struct buf *why)
{
    const size_t why_bytes = why->len;
    struct s3_url url;
    if (cfg.url[0] == '\0') {
        return OK;
    }
    if (cfg.credentials_file[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "%s needs %s to be set", archive_bucket_name(bucket), credentials_key);
    }
    TRY(buf_printf(why, "%s: ", archive_bucket_name(bucket)));
    TRY(s3_url_parse(slice_str(cfg.url), &url, why));
    buf_truncate(why, why_bytes);
    return OK;
}

static struct s3_config first_of(const struct config *c)
{
    return (struct s3_config){
        .url = c->archive_url, .credentials_file = c->archive_credentials_file, .proxy_url = c->bucket_proxy_url};
}

static struct s3_config second_of(const struct config *c)
{
    return (struct s3_config){.url = c->archive_second_url,
                              .credentials_file = c->archive_second_credentials_file,
                              .proxy_url = c->bucket_proxy_url};
}

enum err archive_keys_check(const struct config *c, struct buf *why)
{
    if (c->archive_second_url[0] != '\0' &&
        (c->archive_url[0] == '\0' || strcmp(c->archive_url, c->archive_second_url) == 0)) {
        return EXPLAIN(why, ERR_INVAL, "archive.second_url requires that archive.url is set to a different bucket");
    }
    struct http_proxy proxy;
    TRY(s3_url_parse_proxy(slice_str(c->bucket_proxy_url), &proxy, why));
    TRY(bucket_check(first_of(c), 0, "archive.credentials_file", why));
    return bucket_check(second_of(c), 1, "archive.second_credentials_file", why);
}

static enum err bucket_add(struct s3_config cfg, uint64_t retry_ms, struct archive_buckets *io, struct buf *why)
{
    const size_t why_bytes = why->len;
    if (cfg.url[0] == '\0') {
        return OK;
    }
    cfg.retry_ms = retry_ms;
    TRY(buf_printf(why, "%s: ", archive_bucket_name(io->n)));
    TRY(s3_open(&cfg, &io->at[io->n], why));
    buf_truncate(why, why_bytes);
    io->n++;
    return OK;
}

enum err archive_keys_open(const struct config *c, uint64_t retry_ms, struct archive_buckets *out, struct buf *why)
{
    TRY(archive_keys_check(c, why));
    TRY(bucket_add(first_of(c), retry_ms, out, why));
    return bucket_add(second_of(c), retry_ms, out, why);
}
