#include "deploy/program/certificates/certificates.h"

#include "deploy/admin/zone/public_site.h"
#include "deploy/config/connections/routing.h"
#include "deploy/config/open_ports.h"
#include "deploy/program/certificates/certificate_files.h"
#include "frontend/autoconfig/autoconfig.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics_top.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/tls/tls_pem.h"

#define REASONS_BYTES_MAX (16 * 1024 * 1024)

METRIC_TOP(metric_missing, "pillarbox_tls_certificate_missing",
           "1 while clients need a TLS certificate and the server has none to offer.", "reason");

struct certificates {
    bool by_acme;            /* ACME is configured */
    bool for_logins;         /* atomic: logins from other machines need one */
    struct tls_context *tls; /* NULL: there is no TLS */
    struct certificate_watch *watch;
    bool has_default;  /* tls.certificate has been read; the watch's */
    struct acme *acme; /* NULL: it is off */
};

static bool acme_configured(const struct config *c)
{
    return c->acme_directory[0] != '\0' && c->acme_contact[0] != '\0';
}

static bool files_configured(const struct config *c)
{
    return c->tls_certificate[0] != '\0' || c->tls_directory[0] != '\0';
}

/* The log gets every file that is broken, and `why` as many whole lines as it has room for. */
static enum err files_load(struct certificates *all, const struct config *c, struct buf *why)
{
    SCOPED_BUF(reasons, REASONS_BYTES_MAX);
    enum err e = certificate_files_load(c, all->tls, &reasons);
    struct slice rest = buf_slice(&reasons);
    if (e != OK) {
        (void)!buf_append_slice(why, rest); /* the text is an extra */
        return e;
    }
    while (rest.n > 0) {
        struct slice line = piece_cut(&rest, '\n');
        log_error("tls.certificate", "a certificate cannot be used", LOG_SLICE("why", line));
        (void)!buf_printf(why, "%.*s\n", (int)line.n, (const char *)line.p);
    }
    return OK;
}

/* With ACME the files of tls.certificate may come later, as those of an optional secret do. Once they have been read,
 * their loss is a fault. */
static enum err files_read(void *user, const struct config *c, struct buf *why)
{
    struct certificates *all = user;
    struct config present = *c;
    if (acme_configured(c) && !all->has_default && certificate_files_absent(c)) {
        log_info("tls.absent",
                 "the file in tls.certificate or tls.key does not exist yet; it will be loaded when it appears",
                 LOG_STR("path", c->tls_certificate));
        present.tls_certificate = "";
    }
    TRY(files_load(all, &present, why));
    all->has_default = present.tls_certificate[0] != '\0';
    return OK;
}

/* Only a process with ACME has the last two series. */
static void missing_export(const struct certificates *all, struct certificate_counts n)
{
    const bool for_logins = __atomic_load_n(&all->for_logins, __ATOMIC_RELAXED);
    const struct metric_top_value reasons[] = {{"unconfigured", !all->by_acme && for_logins && n.in_use == 0},
                                               {"acme", n.in_use == 0},
                                               {"self_signed", n.in_use > 0 && n.in_use == n.self_signed}};
    size_t n_reasons = 1;
    if (all->by_acme) {
        n_reasons = sizeof(reasons) / sizeof(reasons[0]);
    }
    metric_top_set(&metric_missing, reasons, n_reasons);
}

static void expiry_review(void *user, struct expiry_warnings *warnings)
{
    const struct certificates *all = user;
    missing_export(all, expiry_review_clients(all->tls, warnings));
}

static enum err certificates_init(struct certificates *all, const struct config *c, struct buf *why)
{
    static const struct certificate_source source = {"tls.*", certificate_files_change_token, files_read,
                                                     expiry_review};
    if (!files_configured(c) && !acme_configured(c)) {
        return OK;
    }
    all->by_acme = acme_configured(c);
    TRY(tls_context_new(&all->tls));
    TRY(certificate_watch_start(&source, all, c, &all->watch, why));
    buf_reset(why);
    return OK;
}

enum err certificates_open(const struct config *c, struct certificates **out, struct buf *why)
{
    struct certificates *all = mem_zalloc(sizeof(*all));
    TRY_ALLOC(all);
    enum err e = certificates_init(all, c, why);
    if (e != OK) {
        certificates_close(all);
        return e;
    }
    *out = all;
    return OK;
}

void certificates_serve_logins(struct certificates *all, const struct config *c)
{
    if (!open_ports_logins_need_tls(c)) {
        return;
    }
    __atomic_store_n(&all->for_logins, true, __ATOMIC_RELAXED);
    if (all->watch != NULL) {
        certificate_watch_wake(all->watch);
    } else {
        missing_export(all, (struct certificate_counts){0, 0});
    }
}

struct tls_context *certificates_tls(const struct certificates *all)
{
    return all->tls;
}

/* Whether there is TLS decides which listeners there are. */
static enum err files_read_again(struct certificates *all, const struct config *c, struct buf *why)
{
    if (all->tls == NULL) {
        return EXPLAIN(why, ERR_UNSUPPORTED, "the server started without TLS, and turning TLS on needs a restart");
    }
    if (!files_configured(c) && all->acme == NULL) {
        return EXPLAIN(why, ERR_UNSUPPORTED, "no certificate is configured, and turning TLS off needs a restart");
    }
    return certificate_watch_reload(all->watch, c, why);
}

enum err certificates_reload(struct certificates *all, const struct config *c, struct buf *why)
{
    if (all->tls == NULL && !files_configured(c)) {
        log_warn("tls.reload", "no certificate is configured, so there is nothing to reload");
        return OK;
    }
    enum err e = files_read_again(all, c, why);
    if (e == ERR_UNSUPPORTED) { /* no fault: the caller says which keys wait for a restart */
        return e;
    }
    if (e != OK) {
        log_error("tls.reload", "cannot reload the certificates; the old certificates remain in use",
                  LOG_SLICE("why", buf_slice(why)));
        return e;
    }
    log_info("tls.reload", "the certificates were reloaded");
    return OK;
}

void certificates_close(struct certificates *all)
{
    if (all == NULL) {
        return;
    }
    acme_close(all->acme);
    certificate_watch_stop(all->watch);
    tls_context_free(all->tls);
    mem_free(all);
}

/* --- ACME --- */

static struct acme_config acme_config_of(const struct config *c)
{
    struct acme_config cfg = {.directory = c->acme_directory,
                              .contact = c->acme_contact,
                              .hostname = c->hostname,
                              .hosts = c->acme_hosts,
                              .names = c->acme_names,
                              .authorities = c->acme_ca_file,
                              .dns = routing_dns_config(c),
                              .private_addresses = c->acme_private_addresses,
                              .port = (uint16_t)c->acme_port,
                              .retry_ms = c->acme_retry_ms,
                              .lease_ms = c->acme_lease_ms};
    if (c->acme_ca_file[0] == '\0') {
        cfg.authorities = TLS_SYSTEM_AUTHORITIES;
    }
    if (public_has_https_listener(c)) {
        cfg.more_names = AUTOCONFIG_LABELS;
    }
    return cfg;
}

enum err certificates_acme_check(const struct config *c, struct buf *why)
{
    const struct acme_config cfg = acme_config_of(c);
    if (!acme_configured(c)) {
        return OK;
    }
    return acme_config_check(&cfg, why);
}

static void on_issued_change(void *user)
{
    certificate_watch_wake(user);
}

static enum err acme_attach(struct certificates *all, struct acme_config cfg, struct backend *backend, struct buf *why)
{
    cfg.backend = backend;
    cfg.tls = all->tls;
    cfg.changed = on_issued_change;
    cfg.user = all->watch;
    return acme_open(&cfg, &all->acme, why);
}

enum err certificates_acme_open(struct certificates *all, const struct config *c, struct backend *backend,
                                struct buf *why)
{
    if (!acme_configured(c)) {
        if (c->acme_directory[0] != '\0' || c->acme_contact[0] != '\0') {
            log_warn("acme.off", "ACME stays off until both acme.directory and acme.contact are set");
        }
        return OK;
    }
    if (c->acme_listen[0] == '\0' && c->acme_proxy_listen[0] == '\0' && c->http_listen[0] == '\0' &&
        c->http_proxy_listen[0] == '\0') {
        log_warn("acme.no_listener", "this frontend has no HTTP listener, so it cannot answer ACME challenges",
                 LOG_STR("remedy", "acme.listen: \"*:80\""));
    }
    return acme_attach(all, acme_config_of(c), backend, why);
}

enum err certificates_acme_follow(struct certificates *all, const struct config *c, struct backend *backend,
                                  struct buf *why)
{
    struct acme_config cfg = acme_config_of(c);
    if (!acme_configured(c)) {
        return OK;
    }
    cfg.follows = true;
    TRY(acme_attach(all, cfg, backend, why));
    acme_begin(all->acme);
    return OK;
}

enum err certificates_acme_open_own(struct certificates *all, const struct config *c, struct backend *backend,
                                    struct buf *why)
{
    struct acme_config cfg = acme_config_of(c);
    if (!acme_configured(c)) {
        return OK;
    }
    cfg.follows = cfg.hosts_only = true;
    return acme_attach(all, cfg, backend, why);
}

struct acme *certificates_acme(const struct certificates *all)
{
    return all->acme;
}

void certificates_acme_begin(struct certificates *all)
{
    if (all->acme != NULL) {
        acme_begin(all->acme);
    }
}

bool certificates_ready(const struct certificates *all)
{
    return all->acme == NULL || acme_ready(all->acme);
}
