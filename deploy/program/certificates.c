#include "deploy/program/certificates.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"

#define CERTIFICATES_MAX 64
#define TEXT_BYTES_MAX 8192

struct certificates {
    struct tls_context *tls;
};

struct files {
    struct tls_certificate list[CERTIFICATES_MAX];
    size_t n;
    char text[TEXT_BYTES_MAX]; /* the paths of tls.more */
};

static enum err files_parse(const struct config *c, struct files *out)
{
    char *save = NULL;
    if (snprintf(out->text, sizeof(out->text), "%s", c->tls_more) >= (int)sizeof(out->text)) {
        return ERR_LIMIT;
    }
    out->list[out->n++] = (struct tls_certificate){.chain_pem = c->tls_certificate, .key_pem = c->tls_key};
    for (char *p = strtok_r(out->text, ", ", &save); p != NULL; p = strtok_r(NULL, ", ", &save)) {
        char *colon = strchr(p, ':');
        if (colon == NULL || out->n == CERTIFICATES_MAX) {
            return ERR_INVAL;
        }
        *colon = '\0';
        out->list[out->n++] = (struct tls_certificate){.chain_pem = p, .key_pem = colon + 1};
    }
    return OK;
}

/* One broken certificate, perhaps a customer's, is logged. The others are used. */
static void certificates_complain(const struct buf *why)
{
    if (why->len > 0) {
        log_error("tls.certificate", "a certificate of tls.more cannot be used", LOG_SLICE("why", buf_slice(why)));
    }
}

static enum err context_make(const struct config *c, struct tls_context **out, struct buf *why)
{
    struct files files = {.n = 0};
    if (c->tls_certificate[0] == '\0') {
        return OK;
    }
    enum err e = files_parse(c, &files);
    if (e != OK) {
        (void)!buf_append_str(why, "tls.more must be chain:key pairs separated by commas");
        return e;
    }
    struct tls_config cfg = {.certificates = files.list, .n_certificates = files.n};
    TRY(tls_context_new(&cfg, out, why));
    certificates_complain(why);
    buf_reset(why);
    return OK;
}

enum err certificates_open(const struct config *c, struct certificates **out, struct buf *why)
{
    struct certificates *all = mem_zalloc(sizeof(*all));
    if (all == NULL) {
        return ERR_NOMEM;
    }
    enum err e = context_make(c, &all->tls, why);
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

enum err certificates_reload(struct certificates *all, const struct config *c, struct buf *why)
{
    (void)c;
    if (all->tls == NULL) {
        log_warn("tls.reload", "no certificate is configured");
        return OK;
    }
    enum err e = tls_context_reload(all->tls, why);
    if (e != OK) {
        log_error("tls.reload", "the old certificates stay in use", LOG_SLICE("why", buf_slice(why)));
        return e;
    }
    certificates_complain(why);
    log_info("tls.reload", "certificates read again");
    return OK;
}

void certificates_close(struct certificates *all)
{
    if (all != NULL && all->tls != NULL) {
        tls_context_free(all->tls);
    }
    mem_free(all);
}
