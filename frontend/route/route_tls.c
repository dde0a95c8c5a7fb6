#include "frontend/route/route_tls.h"

#include "frontend/route/smarthost.h"
#include "proto/mail/queue.h"

static struct route_tls_plan not_this_server(const char *status, const char *text)
{
    return (struct route_tls_plan){.refusal = {status, text}};
}

static struct route_tls_plan must_prove(enum tls_check check, enum route_policy policy)
{
    return (struct route_tls_plan){.tls = ROUTE_TLS_MUST, .check = check, .policy = policy};
}

/* TLSA records that cannot be used ask for TLS but prove nothing, so an enforced policy goes before them. */
static struct route_tls_plan by_policies(const struct route_tls_facts *f)
{
    if (f->dane == ROUTE_DANE_FAILED) {
        return not_this_server("4.7.5", "the look-up of the MX host's TLSA records failed (DANE)");
    }
    if (f->dane == ROUTE_DANE_USABLE) {
        return must_prove(TLS_CHECK_DANE, ROUTE_POLICY_DANE);
    }
    if (f->sts == STS_MODE_ENFORCE && !f->sts_covers) {
        return not_this_server("4.7.5", "the domain's MTA-STS policy does not name its MX host");
    }
    if (f->sts == STS_MODE_ENFORCE) {
        return must_prove(TLS_CHECK_PKIX, ROUTE_POLICY_STS);
    }
    if (f->dane == ROUTE_DANE_UNUSABLE) {
        return must_prove(TLS_CHECK_NONE, ROUTE_POLICY_DANE);
    }
    if (f->sts == STS_MODE_TESTING) {
        return (struct route_tls_plan){
            .tls = ROUTE_TLS_MAY, .check = TLS_CHECK_PKIX, .testing = true, .policy = ROUTE_POLICY_STS};
    }
    return (struct route_tls_plan){.tls = ROUTE_TLS_MAY};
}

/* RFC 8689, 4.2.1: DNSSEC or MTA-STS vouches for the host's name, and DANE or an authority for its certificate. */
static struct route_tls_plan with_requiretls(const struct route_tls_facts *f)
{
    struct route_tls_plan plan = by_policies(f);
    if (plan.refusal.status != NULL || plan.check == TLS_CHECK_DANE) {
        return plan;
    }
    if (f->mx_secure || (f->sts != STS_MODE_NONE && f->sts_covers)) {
        return must_prove(TLS_CHECK_PKIX, plan.policy);
    }
    if (f->sts_unknown) {
        return not_this_server("4.7.5", "REQUIRETLS needs the domain's MTA-STS policy, which could not be fetched");
    }
    return not_this_server("5.7.30", "REQUIRETLS: neither DNSSEC nor MTA-STS vouches for the domain's MX host");
}

struct route_tls_plan route_tls_of_mx(const struct route_tls_facts *facts, uint32_t flags)
{
    if ((flags & QUEUE_FLAG_REQUIRETLS) != 0) {
        return with_requiretls(facts);
    }
    if ((flags & QUEUE_FLAG_TLS_OPTIONAL) != 0) {
        return (struct route_tls_plan){.tls = ROUTE_TLS_MAY};
    }
    return by_policies(facts);
}

/* A message cannot loosen what the operator has set. A mode that is not known counts as the strictest. */
struct route_tls_plan route_tls_of_smarthost(const Pb__Smarthost *smarthost, uint16_t port, uint32_t flags)
{
    struct route_tls_plan plan = {.tls = ROUTE_TLS_MUST};
    if (strcmp(smarthost->tls, "off") == 0) {
        plan.tls = ROUTE_TLS_OFF;
    } else if (strcmp(smarthost->tls, "may") == 0) {
        plan.tls = ROUTE_TLS_MAY;
    } else if (strcmp(smarthost->tls, "require") != 0) {
        plan.check = TLS_CHECK_PKIX;
    }
    if ((flags & QUEUE_FLAG_REQUIRETLS) != 0 && plan.check != TLS_CHECK_PKIX) {
        return not_this_server("5.7.30", "REQUIRETLS: the certificate of the smarthost is not verified");
    }
    if (smarthost->implicit_tls || port == SMARTHOST_IMPLICIT_TLS_PORT) {
        plan.tls = ROUTE_TLS_IMPLICIT;
    } else if (smarthost->user[0] != '\0') {
        plan.tls = ROUTE_TLS_MUST;
    }
    return plan;
}
