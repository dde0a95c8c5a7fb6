#include "frontend/smtp/session/smtp_abuse.h"

#include "frontend/abuse/abuse.h"
#include "frontend/smtp/session/smtp_verify.h"
#include "proto/base/metrics.h"
#include "proto/message/mail_address.h"

static const struct smtp_status good = {250, "2.0.0", ""};
static const struct smtp_status too_many_connections = {421, "4.7.0", "too many connections"};
static const struct smtp_status too_many_messages = {450, "4.7.1", "too many messages, try again in a minute"};
static const struct smtp_status too_many_bad = {421, "4.7.0", "too many unknown recipients, try again in a minute"};
static const struct smtp_status listed = {554, "5.7.1", "your address is on block lists; write to postmaster"};
static const struct smtp_status greylisted = {451, "4.7.1", "greylisted, try again in a few minutes"};

METRIC_COUNTER(metric_listed, "pillarbox_guard_listed_refusals_total",
               "Number of recipients refused because the client is listed in DNSBLs.");
METRIC_COUNTER(metric_tarpit, "pillarbox_guard_tarpit_total",
               "Number of SMTP commands after which the client was slowed down (tarpit).");

/* LMTP's client is a server of ours. */
static struct client_limits *limits_of(const struct smtp_session *s)
{
    if (s->role == SMTP_ROLE_LMTP) {
        return NULL;
    }
    return abuse_limits(s->cfg->abuse);
}

static bool is_server(const struct smtp_session *s, enum client_trust trust)
{
    return s->cfg->abuse != NULL && s->role == SMTP_ROLE_MX && s->abuse.client.trust == trust;
}

/* --- the connection --- */

struct smtp_status smtp_abuse_client(struct smtp_session *s)
{
    struct abuse *g = s->cfg->abuse;
    const struct network_address address = network_address_of(conn_peer_addr(s->conn));
    bool known = g != NULL && s->role == SMTP_ROLE_MX && abuse_is_allowlisted(g, &address);
    smtp_abuse_close(s);
    s->abuse = (struct smtp_abuse){.looked_up = false};
    if (!client_enter(limits_of(s), &s->abuse.client, conn_peer_addr(s->conn),
                      known ? CLIENT_ALLOWLISTED : CLIENT_UNKNOWN)) {
        return too_many_connections;
    }
    if (is_server(s, CLIENT_UNKNOWN)) {
        abuse_reputation_prefetch(g, &address);
    } else if (is_server(s, CLIENT_ALLOWLISTED)) {
        abuse_recheck(g, &address);
    }
    return good;
}

void smtp_abuse_close(struct smtp_session *s)
{
    if (s->abuse.client.entered) {
        client_leave(limits_of(s), &s->abuse.client);
    }
}

uint32_t smtp_abuse_greet_delay_ms(const struct smtp_session *s)
{
    if (is_server(s, CLIENT_UNKNOWN) && abuse_records_are_current(s->cfg->abuse)) {
        return s->cfg->greet_delay_ms;
    }
    return 0;
}

bool smtp_abuse_is_allowlisted(const struct smtp_session *s)
{
    return is_server(s, CLIENT_ALLOWLISTED) || is_server(s, CLIENT_EXEMPT);
}

enum err smtp_abuse_login(struct smtp_session *s)
{
    return client_login(limits_of(s), &s->abuse.client, s->account.id);
}

/* --- limits, and the tarpit --- */

static bool is_refused_by_lists(const struct smtp_session *s)
{
    return s->abuse.looked_up && s->abuse.reputation == ABUSE_REPUTATION_REFUSED;
}

static void tarpit(struct smtp_session *s)
{
    if (is_server(s, CLIENT_UNKNOWN) && abuse_config(s->cfg->abuse)->tarpit_ms > 0 &&
        (is_refused_by_lists(s) || client_near_limit(limits_of(s), &s->abuse.client, CLIENT_BAD_RECIPIENTS))) {
        metric_inc(&metric_tarpit);
        smtp_tarpit_delay(s, abuse_config(s->cfg->abuse)->tarpit_ms);
    }
}

/* All commands are refused alike, so that the client learns nothing more about who exists. */
struct smtp_status smtp_abuse_command(const struct smtp_session *s)
{
    if (s->abuse.ending) {
        return too_many_bad;
    }
    return good;
}

struct smtp_status smtp_abuse_mail(struct smtp_session *s)
{
    if (client_refused(limits_of(s), &s->abuse.client, CLIENT_BAD_RECIPIENTS)) {
        return too_many_bad;
    }
    tarpit(s);
    if (client_refused(limits_of(s), &s->abuse.client, CLIENT_MESSAGES)) {
        return too_many_messages;
    }
    client_count(limits_of(s), &s->abuse.client, CLIENT_MESSAGES);
    return good;
}

/* 550 is for addresses that do not exist or are not ours. Full mailboxes and the like are not the client's fault. */
void smtp_abuse_rcpt_refused(struct smtp_session *s, const struct smtp_status *st)
{
    if (st->code == 550) {
        s->abuse.ending = client_refused(limits_of(s), &s->abuse.client, CLIENT_BAD_RECIPIENTS);
    }
    if (st->code == 550 && !s->abuse.ending) {
        client_count(limits_of(s), &s->abuse.client, CLIENT_BAD_RECIPIENTS);
    }
    if (!s->abuse.ending) {
        tarpit(s);
    }
}

/* --- lists and greylisting --- */

/* RFC 5321, 4.5.1; and who is refused wrongly needs somebody to write to. */
static bool is_postmaster(const char *address)
{
    return slice_ieq_str(mail_address_split_str(address).local, "postmaster");
}

static struct smtp_status greylist(struct smtp_session *s, const char *recipient, const char *why)
{
    const struct spf_result *spf = smtp_verify_spf(s);
    const struct abuse_greylist_attempt attempt = {.client = &s->abuse.client.address,
                                                   .sender = s->envelope.reverse_path,
                                                   .recipient = recipient,
                                                   .pool_domain =
                                                       spf != NULL && spf->verdict == VERDICT_PASS ? spf->domain : NULL,
                                                   .why = why};
    if (abuse_greylist_passes(s->cfg->abuse, &attempt)) {
        return good;
    }
    return greylisted;
}

/* Why the client is a suspect; NULL: it is none. */
static const char *suspicion(struct smtp_session *s)
{
    if (s->abuse.reputation == ABUSE_REPUTATION_DNSWL) {
        return NULL;
    }
    if (s->abuse.reputation == ABUSE_REPUTATION_LISTED) {
        return "DNS lists";
    }
    if (s->abuse.reputation == ABUSE_REPUTATION_NO_FCRDNS) {
        return "no confirmed reverse name";
    }
    if (strpbrk(s->helo, ".:") == NULL) {
        return "HELO is no full name";
    }
    const struct spf_result *spf = smtp_verify_spf(s);
    if (spf != NULL && (spf->verdict == VERDICT_FAIL || spf->verdict == VERDICT_SOFTFAIL)) {
        return "SPF";
    }
    return NULL;
}

static void reputation_look_up(struct smtp_session *s)
{
    if (!s->abuse.looked_up) {
        s->abuse.reputation = (uint8_t)abuse_reputation(s->cfg->abuse, &s->abuse.client.address);
        s->abuse.looked_up = true;
    }
}

struct smtp_status smtp_abuse_dnsbl(struct smtp_session *s, const char *address)
{
    if (!is_server(s, CLIENT_UNKNOWN) || is_postmaster(address) || abuse_config(s->cfg->abuse)->lists.n == 0) {
        return good;
    }
    reputation_look_up(s);
    if (is_refused_by_lists(s)) {
        metric_inc(&metric_listed);
        return listed;
    }
    return good;
}

struct smtp_status smtp_abuse_rcpt(struct smtp_session *s, const char *address)
{
    if (!is_server(s, CLIENT_UNKNOWN) || is_postmaster(address)) {
        return good;
    }
    reputation_look_up(s);
    const char *why = abuse_config(s->cfg->abuse)->greylist_suspects ? suspicion(s) : NULL;
    if (why == NULL) {
        return good;
    }
    return greylist(s, address, why);
}

/* The first recipient stands for all. */
struct smtp_status smtp_abuse_greylist(struct smtp_session *s)
{
    for (uint32_t i = 0; is_server(s, CLIENT_UNKNOWN) && i < s->envelope.n_rcpts; i++) {
        if (!is_postmaster(s->envelope.rcpts[i].address)) {
            return greylist(s, s->envelope.rcpts[i].address, "filter");
        }
    }
    return good;
}

/* Mail to postmaster has not met the lists, so it earns nothing. */
static bool may_be_allowlisted(const struct smtp_session *s, const struct verdicts *v)
{
    bool clean =
        is_server(s, CLIENT_ALLOWLISTED) || (s->abuse.looked_up && s->abuse.reputation != ABUSE_REPUTATION_LISTED &&
                                             s->abuse.reputation != ABUSE_REPUTATION_REFUSED);
    return clean && v != NULL && (v->spf.verdict == VERDICT_PASS || v->dmarc.verdict == VERDICT_PASS);
}

void smtp_abuse_record(struct smtp_session *s, enum smtp_mail_class mail_class, const struct verdicts *verdicts)
{
    if (!is_server(s, CLIENT_UNKNOWN) && !is_server(s, CLIENT_ALLOWLISTED)) {
        return;
    }
    if (mail_class == SMTP_MAIL_CLASS_GOOD) {
        abuse_count_ham(s->cfg->abuse, &s->abuse.client.address, may_be_allowlisted(s, verdicts));
    } else {
        abuse_count_junk(s->cfg->abuse, &s->abuse.client.address);
    }
}
