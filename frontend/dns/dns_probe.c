#include "frontend/dns/dns_probe.h"

#include "proto/base/log.h"
#include "proto/base/outage.h"

#define PAUSE_MS 5000
#define LOG_PAUSE_MS 60000
#define REMEDY                                                                                                         \
    "check the resolver's own log. The resolver needs outbound access to port 53, or a forward-zone in unbound.conf "  \
    "to a resolver that passes DNSSEC records on. Alternatively, set another resolver in dns.servers"

bool dns_probe_begin(struct dns_probe *p, uint64_t now_ms, uint64_t timeout_ms)
{
    if (p->n_open > 0 || now_ms < p->next_ms) {
        return false;
    }
    *p = (struct dns_probe){.n_open = 2,
                            .undecided = true,
                            .deadline_ms = now_ms + timeout_ms,
                            .next_ms = now_ms + PAUSE_MS,
                            .failing = p->failing,
                            .missed = p->missed};
    return true;
}

void dns_probe_note_records(void)
{
    outage_end(OUTAGE_DNS);
    outage_end(OUTAGE_RESOLVER);
}

/* A process may have several channels to the same resolver. */
static bool log_is_due(uint64_t now_ms)
{
    static uint64_t due_ms;
    uint64_t seen_ms = __atomic_load_n(&due_ms, __ATOMIC_RELAXED);
    return now_ms >= seen_ms && __atomic_compare_exchange_n(&due_ms, &seen_ms, now_ms + LOG_PAUSE_MS, false,
                                                            __ATOMIC_RELAXED, __ATOMIC_RELAXED);
}

void dns_probe_ended(struct dns_probe *p, bool validated, bool answered)
{
    p->n_open--;
    if (answered && validated) {
        p->undecided = p->missed = false; /* the fault is the domain's */
        dns_probe_note_records();
    } else if (answered) {
        p->answers_unvalidated = true;
    }
}

void dns_probe_tick(struct dns_probe *p, uint64_t now_ms)
{
    p->failing = p->failing && outage_lasts(OUTAGE_DNS);
    if (!p->undecided || (p->n_open > 0 && now_ms < p->deadline_ms)) {
        return;
    }
    p->undecided = false;
    if (!p->missed) { /* a resolver that nobody needs harms nobody */
        return;
    }
    p->missed = false;
    outage_note(OUTAGE_DNS);
    const bool known = p->failing;
    p->failing = true;
    if (known || !log_is_due(now_ms)) {
        return;
    }
    const char *why = p->answers_unvalidated
                          ? "the resolver cannot validate DNSSEC: it answers only when told not to validate"
                          : "the resolver is down, reaches no name server, or cannot validate DNSSEC";
    log_error("dns.validation",
              "the DNS resolver fails even for the root zone, so mail for other domains waits in the queue",
              LOG_STR("why", why), LOG_STR("remedy", REMEDY));
}
