#include "deploy/program/roles/role_frontend.h"

#include <stdio.h>
#include <string.h>

#include "deploy/config/files_limit.h"
#include "deploy/config/memory_limit.h"
#include "deploy/config/open_ports.h"
#include "deploy/program/certificates/certificates.h"
#include "deploy/program/certificates/cluster_certificates.h"
#include "deploy/program/roles/config_check.h"
#include "deploy/program/roles/frontend/abuse.h"
#include "deploy/program/roles/frontend/incoming.h"
#include "deploy/program/roles/frontend/public_profile.h"
#include "deploy/program/roles/frontend/recipient_delimiter.h"
#include "deploy/program/roles/frontend/reports.h"
#include "deploy/program/roles/frontend/sending.h"
#include "deploy/program/roles/listeners.h"
#include "deploy/program/roles/process_reporter.h"
#include "deploy/program/roles/roles.h"
#include "frontend/abuse/srs_rate.h"
#include "frontend/auth/auth.h"
#include "frontend/autoconfig/autoconfig.h"
#include "frontend/backend/backend.h"
#include "frontend/backend/share_name.h"
#include "frontend/external/external.h"
#include "frontend/health/admin.h"
#include "frontend/imap/imap.h"
#include "frontend/imap/imap_capability.h"
#include "proto/base/networks.h"
#include "frontend/managesieve/managesieve.h"
#include "frontend/net/client_files.h"
#include "frontend/net/server.h"
#include "frontend/pop3/pop3.h"
#include "frontend/proxy/proxy.h"
#include "frontend/sieve_host/script_deliver.h"
#include "frontend/smtp/session/smtp_refusals.h"
#include "frontend/smtp/smtp.h"
#include "frontend/source/source.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/base/version.h"
#include "proto/tls/tls_pem.h"
#include "storage/node/node.h"

#define LISTENERS_MAX 64
#define TEXT_BYTES_MAX 8192
#define KEY_BYTES_MAX 32
#define FILES_RESERVED 512 /* listeners of all loops, storage, logs, operators' connections, extra spool files */

/* The role, as far as it decides what is started. Storage refuses the last two what they leave out. */
enum frontend_kind { FRONTEND_WHOLE, FRONTEND_RELAY, FRONTEND_MX };

/* A frontend's components in the order of their start. They stop in reverse order. */
struct frontend {
    enum frontend_kind kind;
    const struct config *config;
    struct certificates *certificates;
    const struct rpc_tls *storage_tls; /* NULL: plain */
    const struct node *node;           /* of this process; NULL: none */
    struct backend *backend;
    struct external *external;
    struct sources *sources;
    struct auth *auth;
    struct proxies *proxies;
    struct abuse *abuse; /* NULL: nothing needs it */
    struct srs_rate *srs_rate;
    struct smtp_refusals *refusals;
    struct dkim_signer *signer;
    struct incoming incoming;
    struct script_config scripts;
    struct sending sending;
    struct reports reports;
    struct public_profile public_profile;
    struct recipient_delimiter delimiter;
    struct server *server;
    struct process_reporter reporter;
    struct smtp_server_config smtp;
    struct imap_server_config imap;
    struct pop3_server_config pop3;
    struct managesieve_config managesieve;
    struct autoconfig autoconfig;
    struct admin_config admin;
    struct listener_config listeners[LISTENERS_MAX];
    enum service_id listener_services[LISTENERS_MAX]; /* SERVICES: health does not watch the listener. */
    size_t n_listeners;
    struct networks balancers;
    char text[TEXT_BYTES_MAX]; /* listener addresses, NUL-separated */
    size_t text_used;
};

/* --- listeners --- */

/* A listener like `kind` for each address of a comma-separated list, which is copied into f->text. */
static enum err listeners_add(struct frontend *f, const char *list, struct listener_config kind,
                              enum service_id service)
{
    size_t n = strlen(list) + 1;
    if (n > sizeof(f->text) - f->text_used) {
        return ERR_LIMIT;
    }
    char *copy = memcpy(f->text + f->text_used, list, n);
    f->text_used += n;
    char *save = NULL;
    for (char *p = strtok_r(copy, ", ", &save); p != NULL; p = strtok_r(NULL, ", ", &save)) {
        if (f->n_listeners == LISTENERS_MAX) {
            return ERR_LIMIT;
        }
        kind.address = p;
        f->listener_services[f->n_listeners] = service;
        f->listeners[f->n_listeners++] = kind;
    }
    return OK;
}

static enum err listeners_of_key(struct frontend *f, const char *name, const char *list, struct listener_config kind,
                                 struct buf *why)
{
    char key[KEY_BYTES_MAX];
    (void)snprintf(key, sizeof(key), "%s.%s", name, kind.proxied ? "proxy_listen" : "listen");
    kind.tls = kind.operators ? NULL : certificates_tls(f->certificates);
    if (kind.implicit_tls && kind.tls == NULL) {
        if (list[0] != '\0') {
            log_warn("frontend.no_tls", "a TLS listener was not opened because no certificate is configured",
                     LOG_STR("key", key));
        }
        return OK;
    }
    if (listeners_add(f, list, kind, service_find(name)) != OK) {
        return EXPLAIN(
            why, ERR_LIMIT,
            "%s: too many addresses: a frontend can listen on at most %d, with a total length of at most %d bytes", key,
            LISTENERS_MAX, TEXT_BYTES_MAX);
    }
    return OK;
}

#define REFUSAL_SMTP "421 4.7.0 too many connections\r\n"
#define REFUSAL_IMAP "* BYE [LIMIT] too many connections\r\n"
#define REFUSAL_POP3 "-ERR [SYS/TEMP] too many connections\r\n"

static const char *managesieve_addresses(const struct config *c)
{
    if (listeners_overlap(c)) { /* listeners_check has allowed that for this key only */
        log_warn("frontend.port_shared", "managesieve.listen is ignored because another listener uses its port",
                 LOG_STR("address", c->managesieve_listen));
        return "";
    }
    return c->managesieve_listen;
}

static enum err web_settings(void *user, struct arena *arena, struct autoconfig_settings *out)
{
    const struct frontend *f = user;
    return public_profile_settings(f->config, f->backend, arena, out);
}

static enum err web_challenge(void *user, struct http_exchange *x)
{
    const struct frontend *f = user;
    return acme_respond(certificates_acme(f->certificates), x);
}

/* Mail programs try port 80 too, which is ACME's. */
static struct listener_config port_80_kind(struct frontend *f)
{
    if (public_has_web_listener(f->config)) {
        return (struct listener_config){.proto = &autoconfig_server.proto, .user = &f->autoconfig};
    }
    return (struct listener_config){.proto = &acme_server.proto, .user = certificates_acme(f->certificates)};
}

static enum err listeners_make(struct frontend *f, struct buf *why)
{
    const struct config *c = f->config;
    struct acme *acme = certificates_acme(f->certificates);
    const struct {
        const char *name;
        const char *listen;
        const char *proxy_listen;
        struct listener_config kind;
    } all[] = {
        {"smtp",
         c->smtp_listen,
         c->smtp_proxy_listen,
         {.proto = &smtp_proto, .user = &f->smtp, .refusal = REFUSAL_SMTP, .legacy_tls = true}},
        {"submission",
         c->submission_listen,
         c->submission_proxy_listen,
         {.proto = &submission_proto, .user = &f->smtp, .refusal = REFUSAL_SMTP}},
        {"submissions",
         c->submissions_listen,
         c->submissions_proxy_listen,
         {.proto = &submission_proto, .user = &f->smtp, .implicit_tls = true}},
        {"lmtp",
         c->lmtp_listen,
         c->lmtp_proxy_listen,
         {.proto = &lmtp_proto, .user = &f->smtp, .refusal = REFUSAL_SMTP}},
        {"pop3",
         c->pop3_listen,
         c->pop3_proxy_listen,
         {.proto = &pop3_proto, .user = &f->pop3, .refusal = REFUSAL_POP3}},
        {"pop3s",
         c->pop3s_listen,
         c->pop3s_proxy_listen,
         {.proto = &pop3_proto, .user = &f->pop3, .implicit_tls = true}},
        {"imap",
         c->imap_listen,
         c->imap_proxy_listen,
         {.proto = &imap_proto, .user = &f->imap, .refusal = REFUSAL_IMAP}},
        {"imaps",
         c->imaps_listen,
         c->imaps_proxy_listen,
         {.proto = &imap_proto, .user = &f->imap, .implicit_tls = true}},
        {"managesieve",
         managesieve_addresses(c),
         c->managesieve_proxy_listen,
         {.proto = &managesieve_proto,
          .user = &f->managesieve,
          .refusal = MANAGESIEVE_REFUSAL,
          .optional = listeners_managesieve_is_optional(c)}},
        {"acme", acme != NULL ? c->acme_listen : "", acme != NULL ? c->acme_proxy_listen : "", port_80_kind(f)},
        {"http", c->http_listen, c->http_proxy_listen, port_80_kind(f)},
        {"https",
         c->https_listen,
         c->https_proxy_listen,
         {.proto = &autoconfig_server.proto, .user = &f->autoconfig, .implicit_tls = true}},
        {"admin",
         c->admin_listen,
         c->admin_proxy_listen,
         {.proto = &admin_server.proto, .user = &f->admin, .operators = true}},
    };
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        struct listener_config kind = all[i].kind;
        TRY(listeners_of_key(f, all[i].name, all[i].listen, kind, why));
        kind.proxied = true;
        kind.optional = false;
        TRY(listeners_of_key(f, all[i].name, all[i].proxy_listen, kind, why));
    }
    return OK;
}

/* --- protocols --- */

/* The value normalize_bdat keeps the server's defaults. */
static void bare_policy_set(struct smtp_server_config *smtp, const char *value)
{
    if (strcmp(value, "normalize") == 0) {
        smtp->bare_mx = smtp->bare_mx_chunks = SMTP_BARE_NORMALIZE;
    } else if (strcmp(value, "reject") == 0) {
        smtp->bare_mx = smtp->bare_mx_chunks = SMTP_BARE_REJECT;
    }
}

static enum submit_on_spam on_spam_of(const char *value)
{
    if (strcmp(value, "hold") == 0) {
        return SUBMIT_SPAM_HOLD;
    }
    return strcmp(value, "reject") == 0 ? SUBMIT_SPAM_REJECT : SUBMIT_SPAM_SEND;
}

static enum send_count_local count_local_of(const char *value)
{
    if (strcmp(value, "others") == 0) {
        return SEND_COUNT_LOCAL_OTHERS;
    }
    return strcmp(value, "all") == 0 ? SEND_COUNT_LOCAL_ALL : SEND_COUNT_LOCAL_NONE;
}

static struct submit_config submit_config_of(const struct frontend *f)
{
    const struct config *c = f->config;
    return (struct submit_config){.backend = f->backend,
                                  .signer = f->signer,
                                  .of_mx = f->kind == FRONTEND_MX,
                                  .hold = c->relay_hold,
                                  .keeps_junk = !c->rspamd_forward_junk,
                                  .files_user_spam = c->rspamd_junk,
                                  .on_spam = on_spam_of(c->submission_on_spam),
                                  .lifetime_ms = c->relay_lifetime_ms,
                                  .warn_ms = c->relay_warn_after_ms,
                                  .limits = {.messages_hour = (uint32_t)c->limits_messages_hour,
                                             .messages_day = (uint32_t)c->limits_messages_day,
                                             .recipients_hour = (uint32_t)c->limits_recipients_hour,
                                             .recipients_day = (uint32_t)c->limits_recipients_day,
                                             .failed_percent = (uint32_t)c->limits_failed_percent,
                                             .spam_hour = (uint32_t)c->limits_spam_hour,
                                             .count_local = count_local_of(c->limits_count_local),
                                             .list_recipients_day = (uint32_t)c->limits_list_recipients_day,
                                             .queued_bytes = c->limits_queued_bytes}};
}

static void scripts_make(struct frontend *f)
{
    const struct config *c = f->config;
    f->scripts = (struct script_config){.backend = f->backend,
                                        .spool = &f->incoming.spool,
                                        .submit = &f->smtp.submit,
                                        .hostname = c->hostname,
                                        .shared_prefix = c->imap_shared_prefix,
                                        .limits = sieve_limits_default,
                                        .redirects_hour = (uint32_t)c->sieve_redirects_hour,
                                        .generated_hour = (uint32_t)c->sieve_replies_hour,
                                        .generated_from_user = strcmp(c->sieve_reply_sender, "user") == 0,
                                        .detail_folders = c->smtp_detail_folders,
                                        .relay_accept = c->relay_accept};
    script_metrics_register();
    f->scripts.limits.redirects = (uint32_t)c->sieve_redirects_max;
}

static void smtp_make(struct frontend *f)
{
    const struct config *c = f->config;
    smtp_server_config_init(&f->smtp);
    f->smtp.backend = f->backend;
    f->smtp.auth = f->auth;
    f->smtp.abuse = f->abuse;
    f->smtp.srs_rate = f->srs_rate;
    f->smtp.refusals = f->refusals;
    f->smtp.scripts = &f->scripts;
    f->smtp.hostname = c->hostname;
    f->smtp.recipients_max = (uint32_t)c->smtp_recipients_max;
    f->smtp.message_bytes_max = c->message_bytes_max;
    f->smtp.body_budget_bytes = c->smtp_body_budget_bytes;
    f->smtp.errors_hard = (uint32_t)c->smtp_errors_max;
    f->smtp.errors_soft = (uint32_t)(c->smtp_errors_max + 1) / 2;
    f->smtp.greet_delay_ms = (uint32_t)c->smtp_greet_delay_ms;
    f->smtp.command_ms = c->smtp_timeout_ms;
    f->smtp.data_read_ms = c->smtp_timeout_ms;
    f->smtp.data_deadline_ms = c->smtp_data_ms;
    f->smtp.data_rate_min = (uint32_t)c->smtp_data_rate_min;
    f->smtp.received_max = (uint32_t)c->smtp_received_max;
    bare_policy_set(&f->smtp, c->smtp_bare_line_ends);
    f->smtp.postmaster = c->smtp_postmaster;
    f->smtp.detail_folders = c->smtp_detail_folders;
    f->smtp.quota_permanent = c->smtp_quota_permanent;
    f->smtp.relay_accept = c->relay_accept;
    f->smtp.submit = submit_config_of(f);
    f->smtp.sent_copy = c->submission_sent_copy;
    f->smtp.priority_users = c->submission_priority_users;
}

static void protocols_make(struct frontend *f)
{
    const struct config *c = f->config;
    scripts_make(f);
    smtp_make(f);
    f->imap = (struct imap_server_config){
        .backend = f->backend, .auth = f->auth, .login_ms = c->imap_login_ms, .idle_ms = c->imap_idle_ms};
    f->imap.proxies = f->proxies;
    f->imap.scripts = &f->scripts;
    f->imap.hidden = c->imap_hidden;
    f->imap.shared_prefix = c->imap_shared_prefix;
    f->imap.managesieve = c->managesieve_listen[0] != '\0' || c->managesieve_proxy_listen[0] != '\0';
    f->imap.clients = abuse_limits(f->abuse);
    f->imap.limits.line_bytes_max = c->imap_line_bytes_max;
    f->imap.limits.message_bytes_max = c->message_bytes_max;
    f->imap.limits.errors_max = (uint32_t)c->imap_errors_max;
    f->imap.keepalive_ms = c->imap_keepalive_ms;
    f->imap.budget_bytes = c->imap_budget_bytes;
    imap_server_config_defaults(&f->imap);
    pop3_server_config_init(&f->pop3);
    f->pop3.backend = f->backend;
    f->pop3.auth = f->auth;
    f->pop3.proxies = f->proxies;
    f->pop3.clients = abuse_limits(f->abuse);
    f->pop3.spool = &f->incoming.spool;
    f->pop3.hostname = c->hostname;
    f->pop3.login_ms = c->pop3_login_ms;
    f->pop3.idle_ms = c->pop3_idle_ms;
    f->pop3.mark_seen = c->pop3_mark_seen;
    f->autoconfig =
        (struct autoconfig){.backend = f->backend, .settings = web_settings, .other = web_challenge, .user = f};
    managesieve_config_init(&f->managesieve);
    f->managesieve.backend = f->backend;
    f->managesieve.auth = f->auth;
    f->managesieve.proxies = f->proxies;
    f->managesieve.clients = abuse_limits(f->abuse);
    f->managesieve.redirects_max = f->scripts.limits.redirects;
    f->managesieve.login_ms = c->managesieve_login_ms;
    f->managesieve.idle_ms = c->managesieve_idle_ms;
}

bool frontend_ready(void *user)
{
    struct frontend *f = user;
    return backend_ready(f->backend) && (f->external == NULL || external_ready(f->external)) &&
           certificates_ready(f->certificates) && recipient_delimiter_ready(&f->delimiter);
}

static bool role_frontend_ready(void *user, struct buf *why)
{
    const struct frontend *f = user;
    if (!backend_ready(f->backend)) {
        (void)!buf_append_str(
            why, "no storage node of this cluster both answers and knows a Raft leader\n"); /* a courtesy */
    }
    return frontend_ready(user);
}

static void role_frontend_notes(void *user, struct buf *out)
{
    const struct frontend *f = user;
    int64_t ahead_ms = backend_clock_ahead_ms(f->backend);
    if (ahead_ms != 0) {
        enum err e = buf_printf(
            out,
            "the clock is %+.1f s off from the cluster's time; requests to storage use the cluster's time instead\n",
            (double)ahead_ms / 1000);
        (void)e; /* as much as fits */
    }
    if (f->node != NULL) {
        node_notes(f->node, out);
    }
}

static enum err external_logins_open(struct frontend *f)
{
    struct external_config cfg = {.backend = f->backend, .authorities = TLS_SYSTEM_AUTHORITIES};
    if (f->config->auth_cache_entries > 0) {
        cfg.remember_ms = (uint32_t)f->config->auth_cache_ms;
    }
    return external_open(&cfg, &f->external);
}

static enum err backend_start(struct frontend *f, const char *rpc_urls, const char *pub_url, struct buf *why)
{
    const struct config *c = f->config;
    struct backend_config bc = {.rpc_urls = rpc_urls,
                                .pub_url = pub_url,
                                .inflight_max = (uint32_t)c->rpc_inflight_max,
                                .timeout_ms = (uint32_t)c->rpc_timeout_ms,
                                .upload_bytes_max = (uint32_t)c->message_bytes_max,
                                .tls = f->storage_tls};
    TRY(backend_open(&bc, &f->backend, why));
    if (f->kind == FRONTEND_MX) {
        return OK;
    }
    const struct sources_config sc = {.authorities = TLS_SYSTEM_AUTHORITIES,
                                      .logins_max = (uint32_t)c->fibers_max / 4 + 1};
    TRY(sources_open(&sc, &f->sources));
    return dkim_signer_open(f->backend, &f->signer);
}

static enum err logins_open(struct frontend *f, struct buf *why)
{
    const struct config *c = f->config;
    if (f->kind != FRONTEND_WHOLE) {
        return OK;
    }
    TRY(external_logins_open(f));
    TRY(proxies_open(f->backend, f->sources, &f->proxies));
    struct auth_config ac = {.backend = f->backend,
                             .sources = f->sources,
                             .external = f->external,
                             .threads = (uint32_t)c->auth_threads,
                             .queue_max = (uint32_t)c->auth_queue_max,
                             .loop_waiting_max = (uint32_t)c->fibers_max / 2,
                             .cache_entries = (uint32_t)c->auth_cache_entries,
                             .cache_ms = (uint32_t)c->auth_cache_ms,
                             .failures_per_minute_ip = (uint32_t)c->auth_failures_ip,
                             .failures_per_minute_user = (uint32_t)c->auth_failures_user,
                             .network_factor = (uint32_t)c->abuse_network_factor,
                             .trusted_networks = c->auth_trusted_networks,
                             .default_domain = c->auth_default_domain,
                             .key_file = c->auth_key_file,
                             .insecure_auth = c->insecure_auth};
    return auth_open(&ac, &f->auth, why);
}

/* Returns the number of open files that clients may take together (client_files.h). A client over this
 * limit is refused, whereas it would hang if the process had no free descriptor. */
static uint64_t client_files_room(const struct config *c)
{
    const uint64_t files = files_limit_raise();
    return (files > 2 * FILES_RESERVED ? files - FILES_RESERVED : files / 2) - sending_connections_max(c);
}

static unsigned connections_max(const struct config *c)
{
    const uint64_t room = client_files_room(c);
    if (c->connections_max <= room) {
        return (unsigned)c->connections_max;
    }
    log_warn("frontend.files", "the limit of open files allows fewer connections than frontend.connections_max",
             LOG_U64("files", files_limit_raise()), LOG_U64("connections", room),
             LOG_STR("remedy", "raise the hard limit of open files (LimitNOFILE=, ulimit -Hn)"));
    return (unsigned)room;
}

static uint64_t buffer_budget_bytes(const struct config *c)
{
    if (c->buffer_budget_bytes != 0) {
        return c->buffer_budget_bytes;
    }
    return memory_limit_bytes() / 4;
}

static enum err server_up(struct frontend *f, enum io_backend io, struct buf *why)
{
    const struct config *c = f->config;
    TRY(listeners_make(f, why));
    TRY(listeners_balancers(c, &f->balancers, why));
    struct server_config sc = {.backend = io,
                               .threads = (unsigned)c->frontend_threads,
                               .connections_max = connections_max(c),
                               .connections_per_ip_max = (unsigned)c->connections_per_ip_max,
                               .fibers_max = (unsigned)c->fibers_max,
                               .handshake_ms = c->handshake_ms,
                               .write_stall_ms = c->write_stall_ms,
                               .out_bytes_high = c->out_bytes_high,
                               .budget_bytes = buffer_budget_bytes(c),
                               .proxy_ms = c->proxy_timeout_ms,
                               .is_balancer = listeners_is_balancer,
                               .balancers = &f->balancers};
    return server_start(&sc, f->listeners, f->n_listeners, &f->server, why);
}

static struct service_set services_offered(const struct frontend *f)
{
    struct service_set set = {0, 0};
    for (unsigned i = 0; i < f->n_listeners; i++) {
        if (f->listener_services[i] == SERVICES || !server_listens(f->server, i)) {
            continue;
        }
        service_set_add(&set, f->listener_services[i], SERVICE_REACH_LOOPBACK);
        if (!open_ports_loopback(f->listeners[i].address)) {
            service_set_add(&set, f->listener_services[i], SERVICE_REACH_NETWORK);
        }
    }
    if (f->config->relay_enabled) {
        service_set_add(&set, SERVICE_RELAY, SERVICE_REACH_NETWORK);
    }
    return set;
}

/* A frontend that has no listener for clients is a relay, whatever its command. */
static enum err reporter_start(struct frontend *f)
{
    f->reporter = (struct process_reporter){.role = PB__PROCESS__ROLE__RELAY,
                                            .services = services_offered(f),
                                            .relay_hold = f->config->relay_hold[0] != '\0',
                                            .backend = f->backend,
                                            .ready = frontend_ready,
                                            .user = f};
    for (size_t i = 0; i < f->n_listeners && f->reporter.role == PB__PROCESS__ROLE__RELAY; i++) {
        f->reporter.listen = f->listeners[i].address;
        if (!f->listeners[i].operators) {
            f->reporter.role = PB__PROCESS__ROLE__FRONTEND;
        }
    }
    if (f->kind == FRONTEND_MX) {
        f->reporter.role = PB__PROCESS__ROLE__MX;
    }
    return process_reporter_start(&f->reporter);
}

static void frontend_free(struct frontend *f)
{
    process_reporter_stop(&f->reporter);
    if (f->server != NULL) {
        server_stop(f->server);
    }
    certificates_close(f->certificates);
    public_profile_stop(&f->public_profile);
    recipient_delimiter_stop(&f->delimiter);
    reports_close(&f->reports);
    sending_stop(&f->sending);
    incoming_close(&f->incoming);
    dkim_signer_close(f->signer);
    srs_rate_close(f->srs_rate);
    smtp_refusals_close(f->refusals);
    abuse_free(f->abuse);
    if (f->auth != NULL) {
        auth_close(f->auth);
    }
    external_close(f->external);
    proxies_close(f->proxies);
    sources_close(f->sources);
    if (f->backend != NULL) {
        backend_close(f->backend);
    }
    mem_free(f);
}

static enum err clients_guard(struct frontend *f, struct buf *why)
{
    if (f->kind == FRONTEND_RELAY) {
        return OK;
    }
    TRY(abuse_open(f->config, f->backend, &f->abuse, why));
    TRY(srs_rate_open(f->backend, &f->srs_rate));
    return smtp_refusals_open(f->backend, &f->refusals);
}

/* What works without a client: the relay, reports and ACME. */
static enum err jobs_start(struct frontend *f, enum io_backend io, struct buf *why)
{
    if (f->kind == FRONTEND_MX) {
        TRY(reports_open(f->config, &f->reports, &f->smtp, why));
        return certificates_acme_open_own(f->certificates, f->config, f->backend, why);
    }
    TRY(incoming_rspamd_learn_open(f->config, &f->incoming, &f->imap, why));
    TRY(sending_start(f->config, &f->scripts, f->sources, io, f->node != NULL, &f->sending, why));
    TRY(reports_open(f->config, &f->reports, &f->smtp, why));
    return certificates_acme_open(f->certificates, f->config, f->backend, why);
}

static enum err components_start(struct frontend *f, const char *rpc_urls, const char *pub_url, struct buf *why)
{
    TRY(listeners_check(f->config, why));
    TRY(public_profile_check(f->config, why));
    TRY(recipient_delimiter_check(f->config, why));
    TRY(imap_hidden_check(f->config->imap_hidden, why));
    TRY(share_prefix_check(f->config->imap_shared_prefix, why));
    TRY(certificates_open(f->config, &f->certificates, why));
    certificates_serve_logins(f->certificates, f->config);
    TRY(backend_start(f, rpc_urls, pub_url, why));
    TRY(logins_open(f, why));
    f->delimiter.follows = f->kind != FRONTEND_WHOLE;
    TRY(recipient_delimiter_start(&f->delimiter, f->config, f->backend, why));
    TRY(clients_guard(f, why));
    protocols_make(f);
    TRY(incoming_open(f->config, &f->incoming, &f->smtp, why));
    f->scripts.dmarc = incoming_local_dmarc(f->config, &f->incoming);
    enum io_backend io;
    TRY(listeners_io_backend(f->config, &io, why));
    client_files_limit_set(client_files_room(f->config));
    TRY(jobs_start(f, io, why));
    TRY(server_up(f, io, why));
    certificates_acme_begin(f->certificates);
    TRY(reporter_start(f));
    return public_profile_start(&f->public_profile, f->config, f->backend);
}

/* given: has the kind, the configuration, the TLS to storage and the node. */
static enum err frontend_new(const struct frontend *given, const char *rpc_urls, const char *pub_url,
                             struct frontend **out, struct buf *why)
{
    struct frontend *f = mem_alloc(sizeof(*f));
    TRY_ALLOC(f);
    *f = *given;
    open_ports_frontend(f->config);
    f->admin = (struct admin_config){.ready = role_frontend_ready, .notes = role_frontend_notes, .user = f};
    enum err e = components_start(f, rpc_urls, pub_url, why);
    if (e != OK) {
        frontend_free(f);
        return e;
    }
    *out = f;
    return OK;
}

enum err frontend_start(const struct config *c, const char *rpc_urls, const char *pub_url, const struct rpc_tls *tls,
                        const struct node *node, struct frontend **out, struct buf *why)
{
    return frontend_new(&(struct frontend){.config = c, .storage_tls = tls, .node = node}, rpc_urls, pub_url, out, why);
}

enum err frontend_reload(void *user, const struct config *c, struct buf *why)
{
    const struct frontend *f = user;
    return certificates_reload(f->certificates, c, why);
}

void frontend_stop(struct frontend *f)
{
    process_reporter_end(&f->reporter);
    relays_drain(f->sending.relays);
    abuse_stop(f->abuse);
    server_drain(f->server, f->config->drain_ms);
    frontend_free(f);
}

static enum err alone_start(const struct config *c, enum frontend_kind kind, struct cluster_certificates *certificates,
                            struct frontend **out, struct buf *why)
{
    TRY(cluster_certificates_open(certificates, c, false, why));
    const struct frontend given = {.kind = kind, .config = c, .storage_tls = certificates->to_nodes};
    return frontend_new(&given, c->frontend_storage, c->frontend_events, out, why);
}

static bool storage_is_replaced(void *user)
{
    const struct frontend *f = user;
    return backend_replaced(f->backend);
}

static int frontend_serve(const struct config *c, enum frontend_kind kind, struct service *s)
{
    struct frontend *f = NULL;
    SCOPED_BUF(why, 4096);
    SCOPED(cluster_certificates_close) struct cluster_certificates certificates = {0};
    enum err e = alone_start(c, kind, &certificates, &f, &why);
    if (e != OK) {
        service_failed(c, PORTS_FRONTEND, &why, e);
        log_error("frontend.start", "the frontend could not start", LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
        return 1;
    }
    log_info("frontend.ready", "the frontend is ready", LOG_STR("storage", c->frontend_storage),
             LOG_STR("version", PB_VERSION));
    s->user = f;
    s->ready = frontend_ready;
    s->must_restart = storage_is_replaced;
    s->config_check = config_check_frontend;
    service_run(s);
    log_info("frontend.stop", "draining");
    frontend_stop(f);
    log_info("frontend.stopped", "stopped");
    return 0;
}

int role_frontend(struct service *s)
{
    s->certificates_reload = frontend_reload;
    return frontend_serve(s->config, FRONTEND_WHOLE, s);
}

/* Relays and MX frontends can share the frontends' configuration without their secrets. They serve no users, and write
 * none of its keys to the directory. */
static struct config config_without_users(const struct config *shared)
{
    struct config c = *shared;
    c.submission_listen = c.submissions_listen = c.lmtp_listen = "";
    c.submission_proxy_listen = c.submissions_proxy_listen = c.lmtp_proxy_listen = "";
    c.pop3_listen = c.pop3s_listen = c.imap_listen = c.imaps_listen = "";
    c.pop3_proxy_listen = c.pop3s_proxy_listen = c.imap_proxy_listen = c.imaps_proxy_listen = "";
    c.managesieve_listen = c.managesieve_proxy_listen = "";
    c.https_listen = c.https_proxy_listen = c.http_listen = c.http_proxy_listen = "";
    c.public_hostname = c.public_ports = c.public_spf = c.public_mx = c.public_https = c.public_mta_sts = "";
    return c;
}

int role_relay(struct service *s)
{
    struct config c = config_without_users(s->config);
    c.relay_enabled = true;
    c.smtp_listen = c.smtp_proxy_listen = "";
    c.tls_certificate = c.tls_directory = c.acme_directory = c.acme_contact = "";
    c.frontend_threads = c.connections_max = 1;
    return frontend_serve(&c, FRONTEND_RELAY, s);
}

int role_mx(struct service *s)
{
    struct config c = config_without_users(s->config);
    c.relay_enabled = false;
    s->certificates_reload = frontend_reload;
    return frontend_serve(&c, FRONTEND_MX, s);
}
