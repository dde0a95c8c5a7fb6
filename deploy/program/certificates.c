#include "deploy/program/certificates.h"

#include "deploy/program/certificate_expiry.h"
#include "deploy/program/certificate_files.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define REASONS_BYTES_MAX (16 * 1024 * 1024)

struct certificates {
    struct tls_context *tls; /* NULL: there is no TLS */
    struct expiry_watch *expiry;
};

static bool files_configured(const struct config *c)
{
    return c->tls_certificate[0] != '\0' || c->tls_directory[0] != '\0';
}

/* The log gets every file that is broken, and `why` as many whole lines as it has room for. */
static enum err files_read(struct certificates *all, const struct config *c, struct buf *why)
{
    SCOPED_BUF(reasons, REASONS_BYTES_MAX);
    enum err e = certificate_files_load(c, all->tls, &reasons);
    struct slice rest = buf_slice(&reasons);
    if (e != OK) {
        return EXPLAIN(why, e, "%.*s", (int)rest.n, rest.n > 0 ? (const char *)rest.p : "");
    }
    while (rest.n > 0) {
        struct slice line = piece_cut(&rest, '\n');
        log_error("tls.certificate", "a certificate cannot be used", LOG_SLICE("why", line));
        (void)!buf_printf(why, "%.*s\n", (int)line.n, (const char *)line.p);
    }
    return OK;
}

static enum err certificates_init(struct certificates *all, const struct config *c, struct buf *why)
{
    if (!files_configured(c)) {
        return OK;
    }
    TRY(tls_context_new(&all->tls));
    TRY(files_read(all, c, why));
    buf_reset(why);
    return expiry_watch_start(all->tls, &all->expiry);
}

enum err certificates_open(const struct config *c, struct certificates **out, struct buf *why)
{
    struct certificates *all = mem_zalloc(sizeof(*all));
    if (all == NULL) {
        return ERR_NOMEM;
    }
    enum err e = certificates_init(all, c, why);
    if (e != OK) {
        certificates_close(all);
        return e;
    }
    *out = all;
    return OK;
}

struct tls_context *certificates_tls(const struct certificates *all)
{
    return all->tls;
}

/* Whether there is TLS decides which listeners there are. */
static enum err files_read_again(struct certificates *all, const struct config *c, struct buf *why)
{
    if (all->tls == NULL) {
        return EXPLAIN(why, ERR_UNSUPPORTED, "the server started without TLS, and turning it on needs a restart");
    }
    if (!files_configured(c)) {
        return EXPLAIN(why, ERR_UNSUPPORTED, "no certificate is configured, and turning TLS off needs a restart");
    }
    return files_read(all, c, why);
}

enum err certificates_reload(struct certificates *all, const struct config *c, struct buf *why)
{
    if (all->tls == NULL && !files_configured(c)) {
        log_warn("tls.reload", "no certificate is configured");
        return OK;
    }
    enum err e = files_read_again(all, c, why);
    if (e != OK) {
        log_error("tls.reload", "the old certificates stay in use", LOG_SLICE("why", buf_slice(why)));
        return e;
    }
    expiry_watch_wake(all->expiry);
    log_info("tls.reload", "certificates read again");
    return OK;
}

void certificates_close(struct certificates *all)
{
    if (all == NULL) {
        return;
    }
    expiry_watch_stop(all->expiry);
    tls_context_free(all->tls);
    mem_free(all);
}
