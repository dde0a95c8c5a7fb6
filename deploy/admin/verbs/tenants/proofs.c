#include "deploy/admin/verbs/tenants/proofs.h"

#include <stdlib.h>

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/own_mx.h"
#include "deploy/admin/verbs/domains/state.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/tenants/claims.h"
#include "deploy/admin/verbs/tenants/pending.h"
#include "deploy/admin/verbs/tenants/yield.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/method/name_page.h"

#define TEXTS_BYTES_MAX (256 * 1024 * 1024)
#define LOOKUPS_AT_ONCE 32 /* a name server that does not answer takes one of them for dns.timeout */
#define PAUSES_IN_AGE 60   /* a domain waits for at most this part of its age */
#define PAUSE_FACTOR_MAX 128
#define WILDCARD_PROBE "_pillarbox-probe" /* a label that no zone has */

struct open_claim {
    const char *domain;
    const char *token;
    uint64_t tenant;
    uint64_t created_ms;
};

/* All open claims, in the order of their domains. */
struct open_claims {
    struct buf list;
    struct arena texts;
};

/* A part of that list. */
struct claim_span {
    const struct open_claim *list;
    size_t n;
};

enum verdict_kind { VERDICT_WAITS, VERDICT_BY_TXT, VERDICT_BY_MX, VERDICT_YIELDS };

struct proof_verdict {
    const Pb__HostedDomain *domain;
    enum verdict_kind kind;
    uint64_t claimant;
};

struct proof_round {
    struct verb_quiet *quiet;
    const struct verb_proofs *given;
    struct open_claims claims;
    struct arena texts;
    struct verb_own_mx own;
    struct proof_verdict due[NAME_PAGE_MAX]; /* of one page */
};

/* --- claims --- */

static void open_claims_fini(struct open_claims *c)
{
    buf_fini(&c->list);
    arena_fini(&c->texts);
}

static enum err open_claims_add(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct open_claims *all = user;
    uint64_t tenant;
    (void)v;
    if (setting->claims->n_claims == 0) { /* verb_contest_add */
        return OK;
    }
    TRY(slice_u64(slice_str(setting->name), &tenant));
    for (size_t i = 0; i < setting->claims->n_claims; i++) {
        const Pb__DomainClaim *c = setting->claims->claims[i];
        const struct open_claim copy = {arena_strdup(&all->texts, c->domain), arena_strdup(&all->texts, c->token),
                                        tenant, (uint64_t)c->created_s * 1000};
        if (copy.domain == NULL || copy.token == NULL) {
            return ERR_NOMEM;
        }
        TRY(buf_append(&all->list, &copy, sizeof(copy)));
    }
    return OK;
}

static int open_claims_compare(const void *left, const void *right)
{
    const struct open_claim *a = left, *b = right;
    const int order = strcmp(a->domain, b->domain);
    return order != 0 ? order : (a->created_ms > b->created_ms) - (a->created_ms < b->created_ms);
}

static enum err open_claims_read(struct verb *v, struct open_claims *io)
{
    buf_init(&io->list, TEXTS_BYTES_MAX);
    arena_init(&io->texts, TEXTS_BYTES_MAX);
    TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_CLAIMS, open_claims_add, io));
    if (io->list.len > 0) {
        qsort(io->list.base, io->list.len / sizeof(struct open_claim), sizeof(struct open_claim), open_claims_compare);
    }
    return OK;
}

/* The oldest comes first. */
static struct claim_span open_claims_of(const struct open_claims *c, const char *domain)
{
    const struct open_claim *all = (const struct open_claim *)(const void *)c->list.base;
    const size_t n = c->list.len / sizeof(*all);
    size_t first = 0;
    for (size_t end = n; first < end;) {
        const size_t middle = first + (end - first) / 2;
        if (strcmp(all[middle].domain, domain) < 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    size_t end = first;
    while (end < n && strcmp(all[end].domain, domain) == 0) {
        end++;
    }
    return (struct claim_span){end > first ? all + first : NULL, end - first};
}

static bool is_contested(const struct open_claims *c, const Pb__HostedDomain *d)
{
    const struct claim_span claims = open_claims_of(c, d->name);
    for (size_t i = 0; i < claims.n; i++) {
        if (claims.list[i].tenant != d->tenant) {
            return true;
        }
    }
    return false;
}

/* --- when a domain is looked up --- */

/* The pause doubles as the last order or claim ages. The name decides where pauses begin, so that old domains are
 * spread over the rounds. */
static bool is_due(const struct proof_round *r, const Pb__HostedDomain *d)
{
    const struct verb_proofs *p = r->given;
    const struct claim_span claims = open_claims_of(&r->claims, d->name);
    const uint64_t last_ms = u64_max(d->since_ms, claims.n > 0 ? claims.list[claims.n - 1].created_ms : 0);
    const uint64_t interval_ms = p->config->dns_proof_interval_ms;
    const uint64_t wanted_ms = u64_min(u64_minus(p->now_ms, last_ms) / PAUSES_IN_AGE, PAUSE_FACTOR_MAX * interval_ms);
    uint64_t pause_ms = interval_ms;
    while (2 * pause_ms <= wanted_ms) {
        pause_ms *= 2;
    }
    const uint64_t phase_ms = hash_stable(d->name, strlen(d->name)) % pause_ms;
    return pause_ms == interval_ms || (p->now_ms + phase_ms) / pause_ms != (p->before_ms + phase_ms) / pause_ms;
}

/* --- DNS --- */

static enum err client_lookup(void *dns, const char *name, enum dns_type type, struct arena *arena,
                              struct dns_answer *out)
{
    return dns_lookup(dns, name, type, arena, out);
}

/* Whether another customer has a domain above this one. The search ends at a proven one of the same tenant's. */
static enum err is_below_other_customer(struct verb *v, const Pb__HostedDomain *d, bool *out)
{
    *out = false;
    for (const char *dot = strchr(d->name, '.'); dot != NULL && !*out; dot = strchr(dot + 1, '.')) {
        const Pb__HostedDomain *parent = NULL;
        TRY(store_optional(verb_domain_owner(v, dot + 1, &parent)));
        *out = parent != NULL && (parent->tenant == 0 || parent->tenant != d->tenant);
        if (parent != NULL && !verb_domain_is_pending(parent)) {
            break;
        }
    }
    return OK;
}

/* Whether the answer was made for another name: it comes by a CNAME, or a name beside the domain that nobody has gets
 * such an answer too, by a wildcard (RFC 4592). The domain has a parent. */
static enum err mx_is_borrowed(const struct proof_round *r, const struct zone_dns *dns, const char *domain,
                               const struct dns_answer *mx, bool *out)
{
    struct dns_answer beside;
    *out = !slice_ieq_str(slice_str(mx->name), domain);
    if (*out) {
        return OK;
    }
    const char *name = arena_printf(dns->arena, WILDCARD_PROBE "%s", strchr(domain, '.'));
    TRY_ALLOC(name);
    TRY(zone_dns_lookup(dns, slice_str(name), DNS_MX, &beside));
    *out = verb_own_mx_is_named(&r->own, &beside);
    return OK;
}

/* A customer's wildcard or CNAME leads here for that customer, and so proves no subdomain for another one. */
static enum err mx_look_up(struct verb *v, const struct proof_round *r, const struct zone_dns *dns,
                           struct proof_verdict *io)
{
    struct dns_answer mx;
    bool doubtful;
    TRY(zone_dns_lookup(dns, slice_str(io->domain->name), DNS_MX, &mx));
    if (!verb_own_mx_is_named(&r->own, &mx)) {
        return OK;
    }
    TRY(is_below_other_customer(v, io->domain, &doubtful));
    if (doubtful) {
        TRY(mx_is_borrowed(r, dns, io->domain->name, &mx, &doubtful));
    }
    io->kind = doubtful ? VERDICT_WAITS : VERDICT_BY_MX;
    return OK;
}

/* The owner's record goes before a claimant's. */
static enum err verdict_find(struct verb *v, const struct proof_round *r, const struct zone_dns *dns,
                             struct proof_verdict *io)
{
    const Pb__HostedDomain *d = io->domain;
    const struct claim_span claims = open_claims_of(&r->claims, d->name);
    bool found;
    TRY(verb_claim_look_up(dns, d->name, d->token, &found));
    if (found) {
        io->kind = VERDICT_BY_TXT;
    }
    for (size_t i = 0; i < claims.n && !found; i++) {
        TRY(verb_claim_look_up(dns, d->name, claims.list[i].token, &found));
        if (found) {
            io->kind = claims.list[i].tenant == d->tenant ? VERDICT_BY_TXT : VERDICT_YIELDS;
            io->claimant = claims.list[i].tenant;
        }
    }
    if (found || is_contested(&r->claims, d)) {
        return OK;
    }
    return mx_look_up(v, r, dns, io);
}

/* A domain whose name servers fail stays pending, and `domain dns --check` says why. */
static enum err verdict_step(struct verb *v, size_t i, void *round)
{
    struct proof_round *r = round;
    const struct zone_dns dns = {.lookup = client_lookup, .user = r->given->dns, .arena = &v->arena};
    enum err e = verdict_find(v, r, &dns, &r->due[i]);
    return e == ERR_SHUTDOWN ? e : OK;
}

/* --- what follows from it --- */

/* DNS may have been slow, so the claims are read once more. */
static enum err mx_proof_confirm(struct verb *v, struct proof_verdict *io)
{
    SCOPED(open_claims_fini) struct open_claims now = {0};
    bool ordered;
    TRY(verb_contest_exists(v, io->domain->name, &ordered));
    if (!ordered) {
        TRY(open_claims_read(v, &now));
    }
    if (ordered || is_contested(&now, io->domain)) {
        io->kind = VERDICT_WAITS;
    }
    return OK;
}

static enum err yield_and_finish(struct verb *v, const struct proof_verdict *verdict)
{
    char why[VERB_QUIET_WHY_BYTES];
    struct verb_domain_state granted;
    enum err e = verb_yield(v, verdict->domain, verdict->claimant, why);
    if (e != OK) {
        return verb_fail(v, e, NULL, CODED("domain.yield_failed diagnosis", "%s"), why);
    }
    TRY(verb_domain_state_read(v, verdict->domain->name, &granted));
    if (granted.hosted.state != PB__DOMAIN_STATE__DOMAIN_GRANTED) {
        return OK;
    }
    return verb_pending_prove(v, &granted.hosted);
}

static enum err verdict_apply(struct verb *v, struct proof_verdict *verdict)
{
    if (verdict->kind == VERDICT_BY_MX) {
        TRY(mx_proof_confirm(v, verdict));
    }
    if (verdict->kind == VERDICT_YIELDS) {
        return yield_and_finish(v, verdict);
    }
    return verdict->kind == VERDICT_WAITS ? OK : verb_pending_prove(v, verdict->domain);
}

static enum err verdict_settle(struct proof_round *r, struct proof_verdict verdict)
{
    arena_reset(&r->quiet->verb.arena);
    enum err e = verdict_apply(&r->quiet->verb, &verdict);
    if (e == ERR_SHUTDOWN) {
        return e;
    }
    if (verdict.kind != VERDICT_WAITS) {
        r->given->tell(verdict.domain, verdict.kind == VERDICT_YIELDS ? verdict.claimant : 0,
                       e == OK ? NULL : verb_quiet_why(r->quiet, e));
    }
    return OK;
}

/* What was interrupted needs no further proof, and does not wait for DNS. */
static enum err page_settle(struct verb *v, const Pb__ReadDomainsResult *page, void *round)
{
    struct proof_round *r = round;
    size_t n = 0;
    for (size_t i = 0; i < size_min(page->n_domains, NAME_PAGE_MAX); i++) {
        const Pb__HostedDomain *d = page->domains[i];
        if (d->state == PB__DOMAIN_STATE__DOMAIN_YIELDING) {
            TRY(verdict_settle(r, (struct proof_verdict){d, VERDICT_YIELDS, d->claimant}));
        } else if (d->state == PB__DOMAIN_STATE__DOMAIN_GRANTED) {
            TRY(verdict_settle(r, (struct proof_verdict){d, VERDICT_BY_TXT, 0}));
        } else if (d->state == PB__DOMAIN_STATE__DOMAIN_PENDING && is_due(r, d)) {
            r->due[n++] = (struct proof_verdict){d, VERDICT_WAITS, 0};
        }
    }
    if (n > 0) {
        TRY(verb_parallel(v, LOOKUPS_AT_ONCE, n, verdict_step, r));
    }
    for (size_t i = 0; i < n; i++) {
        TRY(verdict_settle(r, r->due[i]));
    }
    return OK;
}

static void proof_round_fini(struct proof_round *r)
{
    open_claims_fini(&r->claims);
    arena_fini(&r->texts);
}

enum err verb_proofs_round(struct verb_quiet *q, const struct verb_proofs *p)
{
    SCOPED(proof_round_fini) struct proof_round r = {.quiet = q, .given = p};
    arena_init(&r.texts, TEXTS_BYTES_MAX);
    TRY(verb_own_mx_read(&q->verb, p->config, &r.texts, &r.own));
    TRY(open_claims_read(&q->verb, &r.claims));
    return verb_pending_pages(&q->verb, 0, page_settle, &r);
}
