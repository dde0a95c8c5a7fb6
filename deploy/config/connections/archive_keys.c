#include "deploy/config/connections/archive_keys.h"

#include "frontend/s3/s3.h"
#include "proto/base/explain.h"

static enum err bucket_add(struct s3_config cfg, const char *credentials_key, struct archive_buckets *io,
                           struct buf *why)
{
    const size_t why_bytes = why->len;
    if (cfg.url[0] == '\0') {
        return OK;
    }
    if (cfg.credentials_file[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "%s needs %s", archive_bucket_name(io->n), credentials_key);
    }
    TRY(buf_printf(why, "%s: ", archive_bucket_name(io->n)));
    TRY(s3_open(&cfg, &io->at[io->n], why));
    buf_truncate(why, why_bytes);
    io->n++;
    return OK;
}

enum err archive_keys_open(const struct config *c, uint64_t retry_ms, struct archive_buckets *out, struct buf *why)
{
    struct s3_config cfg = {
        .url = c->archive_url, .credentials_file = c->archive_credentials_file, .retry_ms = retry_ms};
    if (c->archive_second_url[0] != '\0' && (cfg.url[0] == '\0' || strcmp(cfg.url, c->archive_second_url) == 0)) {
        return EXPLAIN(why, ERR_INVAL, "archive.second_url needs another bucket in archive.url");
    }
    TRY(bucket_add(cfg, "archive.credentials_file", out, why));
    cfg.url = c->archive_second_url;
    cfg.credentials_file = c->archive_second_credentials_file;
    return bucket_add(cfg, "archive.second_credentials_file", out, why);
}
