#include "deploy/program/roles/frontend/incoming.h"

#include "deploy/config/connections/routing.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"
#include "proto/message/utf8.h"

static enum err networks_read(const char *key, const char *text, struct networks *out, struct buf *why)
{
    enum err e = networks_parse(text, out, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (%s)", key);
    }
    return OK;
}

static bool is_host_name(struct slice name)
{
    return domain_name_valid(name, DOMAIN_SMTP) && utf8_is_ascii(name);
}

static enum err host_names_check(const struct config *c, struct buf *why)
{
    if (c->smtp_authserv_id[0] != '\0' && !is_host_name(slice_str(c->smtp_authserv_id))) {
        return EXPLAIN(why, ERR_INVAL, "smtp.authserv_id: '%s' is not a valid host name", c->smtp_authserv_id);
    }
    for (struct slice rest = slice_str(c->smtp_trusted_sealers); rest.n > 0;) {
        struct slice domain = piece_take(&rest, ',');
        if (!is_host_name(domain)) {
            return EXPLAIN(why, ERR_INVAL,
                           "smtp.trusted_sealers: '%.*s' is not a valid domain in ASCII form; separate several domains "
                           "with commas",
                           (int)domain.n, (const char *)domain.p);
        }
    }
    return OK;
}

static struct filter_config filter_config_of(const char *key, const char *servers, uint64_t timeout_ms,
                                             const char *on_failure)
{
    return (struct filter_config){
        .key = key, .servers = servers, .timeout_ms = timeout_ms, .fail_open = strcmp(on_failure, "accept") == 0};
}

/* Submissions have filters of their own, so that a flood on port 25 uses up neither their scans nor their circuit
 * breakers. */
static enum err submission_filters_open(const struct config *c, struct incoming *in, struct buf *why)
{
    const char *on_failure = c->submission_on_filter_failure;
    const struct filters_config filters = {
        .milter = filter_config_of("submission.milters", c->submission_milters, c->milter_timeout_ms, on_failure),
        .rspamd =
            filter_config_of("submission.rspamd_url", c->submission_rspamd_url, c->rspamd_timeout_ms, on_failure)};
    return filters_open(&filters, &in->submission_filters, why);
}

static enum err lmtp_networks_read(const struct config *c, struct incoming *in, struct buf *why)
{
    if (c->lmtp_networks[0] == '\0') {
        return networks_parse("127.0.0.0/8, ::1", &in->lmtp_networks, why);
    }
    return networks_read("lmtp.networks", c->lmtp_networks, &in->lmtp_networks, why);
}

/* What a configuration can have wrong. */
static enum err networks_and_filters_open(const struct config *c, struct incoming *in, struct buf *why)
{
    struct filters_config filters = {
        .dns = in->dns,
        .milter = filter_config_of("milter.servers", c->milter_servers, c->milter_timeout_ms, c->milter_on_failure),
        .rspamd = filter_config_of("rspamd.url", c->rspamd_url, c->rspamd_timeout_ms, c->rspamd_on_failure)};
    filters.rspamd.marks_only = !c->rspamd_junk;
    TRY(rspamd_learn_url_check(c->rspamd_controller_url, why));
    TRY(host_names_check(c, why));
    TRY(networks_read("smtp.filter_networks", c->smtp_filter_networks, &in->filter_networks, why));
    TRY(networks_read("smtp.xclient_networks", c->smtp_xclient_networks, &in->xclient_networks, why));
    TRY(lmtp_networks_read(c, in, why));
    TRY(submission_filters_open(c, in, why));
    return filters_open(&filters, &in->filters, why);
}

enum err incoming_check(const struct config *c, struct buf *why)
{
    SCOPED(incoming_close) struct incoming in = {.dns = NULL};
    return networks_and_filters_open(c, &in, why);
}

static struct spool_place spool_place_of(const struct config *c)
{
    SCOPED_BUF(why, 4096);
    bool receives = c->smtp_listen[0] != '\0' || c->smtp_proxy_listen[0] != '\0';
    if (spool_folder_check(c->smtp_spool_dir, &why) == OK) {
        return (struct spool_place){.folder = c->smtp_spool_dir, .bytes_max = c->smtp_spool_bytes};
    }
    if (receives) {
        log_warn("smtp.spool",
                 "cannot use the spool directory, so large messages are kept in memory while they are checked",
                 LOG_SLICE("why", buf_slice(&why)), LOG_STR("remedy", "set smtp.spool_dir to a writable directory"));
    }
    return (struct spool_place){.bytes_max = u64_max(c->smtp_body_budget_bytes / 2, c->message_bytes_max)};
}

/* The resolvers are the relay's. The cache is not, so that strangers cannot crowd its answers out. */
static enum err resolver_open(const struct config *c, struct dns **out, struct buf *why)
{
    struct dns_config resolvers = routing_dns_config(c);
    resolvers.waiting_max = (uint32_t)c->fibers_max / 4;
    resolvers.probes = true;
    return dns_open(&resolvers, out, why);
}

enum err incoming_open(const struct config *c, struct incoming *in, struct smtp_server_config *smtp, struct buf *why)
{
    if (c->smtp_verify || c->rspamd_url[0] != '\0' || c->milter_servers[0] != '\0') {
        TRY(resolver_open(c, &in->dns, why));
    }
    TRY(networks_and_filters_open(c, in, why));
    in->spool = spool_place_of(c);
    smtp->filter_networks = &in->filter_networks;
    smtp->xclient_networks = &in->xclient_networks;
    smtp->lmtp_networks = &in->lmtp_networks;
    smtp->lmtp_networks_unset = c->lmtp_networks[0] == '\0';
    smtp->spool = &in->spool;
    smtp->verify_dns = c->smtp_verify ? in->dns : NULL;
    smtp->verify_ms = c->smtp_verify_ms;
    smtp->authserv_id = c->smtp_authserv_id;
    smtp->trusted_sealers = c->smtp_trusted_sealers;
    smtp->filters = in->filters;
    if (in->submission_filters != NULL) {
        /* A message for another server is spooled twice: for the filters, and for its signature. */
        const uint64_t share = u64_max(in->spool.bytes_max / 2, 2 * c->message_bytes_max);
        in->submission_spool =
            (struct spool_place){.folder = in->spool.folder, .bytes_max = share, .whole = &in->spool};
        smtp->submission_filters = in->submission_filters;
        smtp->submission_spool = &in->submission_spool;
    }
    return OK;
}

struct local_dmarc_config incoming_local_dmarc(const struct config *c, const struct incoming *in)
{
    return (struct local_dmarc_config){.dns = c->smtp_verify ? in->dns : NULL,
                                       .time_ms = c->smtp_verify_ms,
                                       .authserv_id =
                                           c->smtp_authserv_id[0] != '\0' ? c->smtp_authserv_id : c->hostname,
                                       .trusted_sealers = c->smtp_trusted_sealers};
}

enum err incoming_rspamd_learn_open(const struct config *c, struct incoming *in, struct imap_server_config *imap,
                                    struct buf *why)
{
    const struct rspamd_learn_config cfg = {.url = c->rspamd_controller_url,
                                            .password_file = c->rspamd_password_file,
                                            .timeout_ms = c->rspamd_timeout_ms,
                                            .backend = imap->backend};
    TRY(rspamd_learn_open(&cfg, &in->rspamd_learn, why));
    imap->on_junk = in->rspamd_learn != NULL ? rspamd_learn_add : NULL;
    imap->on_junk_user = in->rspamd_learn;
    return OK;
}

void incoming_close(struct incoming *in)
{
    rspamd_learn_close(in->rspamd_learn);
    filters_close(in->filters);
    filters_close(in->submission_filters);
    dns_close(in->dns);
}
