#include "frontend/dns/dns_probe.h"

#include "proto/base/log.h"

#define PAUSE_MS 60000
#define REMEDY                                                                                                         \
    "see the resolver's own log. It needs a way out to port 53, or a forward-zone in unbound.conf to a resolver that " \
    "passes DNSSEC on. Or name another resolver in dns.servers"

bool dns_probe_begin(struct dns_probe *p, uint64_t now_ms, uint64_t timeout_ms)
{
    if (p->n_open > 0 || now_ms < p->next_ms) {
        return false;
    }
    *p = (struct dns_probe){
        .n_open = 2, .undecided = true, .deadline_ms = now_ms + timeout_ms, .next_ms = now_ms + PAUSE_MS};
    return true;
}

void dns_probe_ended(struct dns_probe *p, bool validated, bool answered)
{
    p->n_open--;
    if (answered && validated) {
        p->undecided = false; /* the fault is the domain's */
    } else if (answered) {
        p->answers_unvalidated = true;
    }
}

void dns_probe_tick(struct dns_probe *p, uint64_t now_ms)
{
    if (!p->undecided || (p->n_open > 0 && now_ms < p->deadline_ms)) {
        return;
    }
    p->undecided = false;
    const char *why = p->answers_unvalidated ? "it cannot validate DNSSEC: it answers only when told not to validate"
                                             : "it is down, reaches no name server, or cannot validate DNSSEC";
    log_error("dns.validation", "the resolver fails even for the root zone, so mail for other domains waits",
              LOG_STR("why", why), LOG_STR("remedy", REMEDY));
}
