#include "frontend/verify/dmarc/dmarc.h"

#include "frontend/verify/dmarc/dmarc_author.h"
#include "frontend/verify/lexical.h"
#include "proto/base/scope.h"

static void conclude(struct dmarc_result *r, enum verdict verdict, const char *why)
{
    r->verdict = verdict;
    r->why = why;
}

static struct dmarc_result result_of_domain(const char *domain)
{
    return (struct dmarc_result){.domain = domain, .why = "", .record = {.domain = "", .rua = ""}};
}

void dmarc_begin(struct resolver *dns, struct slice header, bool whole, struct arena *arena, struct dmarc_result *out)
{
    const char *why = "the header is too long";
    *out = result_of_domain("");
    const enum err e = whole ? dmarc_author(header, arena, &out->domain, &out->others, &why) : ERR_HERE(ERR_PROTOCOL);
    if (e == OK) {
        dmarc_walk_prefetch(dns, out->domain);
    } else if (e == ERR_NOTFOUND) {
        conclude(out, VERDICT_NONE, "the author has no domain");
    } else if (e == ERR_NOMEM) {
        conclude(out, VERDICT_TEMPERROR, "out of memory");
    } else {
        conclude(out, VERDICT_PERMERROR, why);
        out->ambiguous = true;
    }
}

/* --- alignment (RFC 9989, 4.10.2) --- */

struct alignment {
    struct resolver *dns;
    const char *author;
    const char *organisation; /* the author's; NULL until it is needed */
    bool unsure;              /* another try could find an aligned pass */
};

static const char *top_label(const char *domain)
{
    const char *dot = strrchr(domain, '.');
    return dot == NULL ? domain : dot + 1;
}

/* Only a name inside the author's organisation is walked. So a forger's own DNS is never asked, and cannot turn a fail
 * into a temporary error by keeping silent. */
static enum err same_organisation(struct alignment *a, const char *domain, bool *io_same)
{
    const char *organisation;
    if (a->organisation == NULL) {
        TRY(dmarc_organisation(a->dns, a->author, &a->organisation));
    }
    if (lexical_is_within(domain, a->organisation)) {
        TRY(dmarc_organisation(a->dns, domain, &organisation));
        *io_same = strcmp(organisation, a->organisation) == 0;
    }
    return OK;
}

static bool is_aligned(struct alignment *a, const char *domain, bool strict)
{
    bool same = strcmp(domain, a->author) == 0;
    if (same || strict || strcmp(top_label(domain), top_label(a->author)) != 0) {
        return same;
    }
    a->unsure |= same_organisation(a, domain, &same) != OK;
    return same;
}

static bool is_aligned_pass(struct alignment *a, enum verdict verdict, const char *domain, bool strict)
{
    if ((verdict != VERDICT_PASS && verdict != VERDICT_TEMPERROR) || !is_aligned(a, domain, strict)) {
        return false;
    }
    a->unsure |= verdict == VERDICT_TEMPERROR;
    return verdict == VERDICT_PASS;
}

/* --- policy (RFC 9989, 4.10.1) --- */

static enum dmarc_policy policy_in_force(const struct dmarc_record *record, enum dmarc_policy published)
{
    if (record->testing && published != DMARC_POLICY_NONE) {
        return published - 1;
    }
    return published;
}

/* After an alias, NXDOMAIN speaks of the alias's target, and the domain itself exists. */
static enum err apply_np(struct resolver *dns, struct dmarc_result *r)
{
    SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
    struct dns_answer answer;
    enum err e = dns->lookup(dns, r->domain, DNS_A, &memory, &answer);
    bool applies = r->record.np > r->record.sp; /* in doubt, the harder one */
    if (e == OK) {
        applies = answer.no_name && strcmp(answer.name, r->domain) == 0;
    }
    if (applies) {
        r->policy = policy_in_force(&r->record, r->record.np);
    }
    return e;
}

static enum err evaluate_message(struct resolver *dns, struct arena *arena, const struct verdicts *v,
                                 struct dmarc_result *r)
{
    struct alignment a = {.dns = dns, .author = r->domain};
    TRY(dmarc_discover(dns, r->domain, arena, &r->record));
    bool inherited = strcmp(r->record.domain, r->domain) != 0;
    r->policy = policy_in_force(&r->record, inherited ? r->record.sp : r->record.p);
    for (uint32_t i = 0; i < v->dkim.n && !r->dkim_aligned; i++) {
        r->dkim_aligned = is_aligned_pass(&a, v->dkim.list[i].verdict, v->dkim.list[i].domain, r->record.dkim_strict);
    }
    r->spf_aligned = is_aligned_pass(&a, v->spf.verdict, v->spf.domain, r->record.spf_strict);
    if (r->dkim_aligned || r->spf_aligned) {
        conclude(r, VERDICT_PASS, "aligned SPF or DKIM pass");
        return OK;
    }
    if (inherited && r->record.np != r->record.sp) {
        TRY(apply_np(dns, r));
    }
    if (a.unsure) {
        return ERR_UNAVAILABLE;
    }
    conclude(r, VERDICT_FAIL, "no aligned SPF or DKIM pass");
    return OK;
}

static void evaluate_domain(struct resolver *dns, struct arena *arena, const struct verdicts *v, struct dmarc_result *r)
{
    enum err e = evaluate_message(dns, arena, v, r);
    if (e == ERR_NOTFOUND) {
        conclude(r, VERDICT_NONE, "no record");
    } else if (e == ERR_INVAL) {
        conclude(r, VERDICT_PERMERROR, "the record has no valid policy");
    } else if (e != OK) {
        conclude(r, VERDICT_TEMPERROR, "no answer from DNS");
    }
}

static bool is_protected_failure(const struct dmarc_result *r)
{
    return r->verdict == VERDICT_FAIL && r->policy != DMARC_POLICY_NONE;
}

bool dmarc_is_undecided(const struct dmarc_result *r)
{
    return r->verdict == VERDICT_TEMPERROR && (r->record.domain[0] == '\0' || r->policy != DMARC_POLICY_NONE);
}

/* Another domain in a sloppy name does harm only if it protects itself, and has not vouched for the message. */
static void evaluate_other(struct resolver *dns, struct arena *arena, const char *domain, struct verdicts *v)
{
    struct dmarc_result other = result_of_domain(domain);
    evaluate_domain(dns, arena, v, &other);
    if (is_protected_failure(&other)) {
        v->dmarc = result_of_domain("");
        v->dmarc.ambiguous = true;
        conclude(&v->dmarc, VERDICT_PERMERROR, "From also names a protected domain");
    } else if (dmarc_is_undecided(&other) && !is_protected_failure(&v->dmarc)) {
        const struct dmarc_others others = v->dmarc.others;
        v->dmarc = result_of_domain(v->dmarc.domain);
        v->dmarc.others = others;
        conclude(&v->dmarc, VERDICT_TEMPERROR, other.why);
    }
}

void dmarc_finish(struct resolver *dns, struct arena *arena, struct verdicts *v)
{
    const struct dmarc_others others = v->dmarc.others;
    if (v->dmarc.domain[0] == '\0') {
        return;
    }
    evaluate_domain(dns, arena, v, &v->dmarc);
    for (uint32_t i = 0; i < others.n && !v->dmarc.ambiguous; i++) {
        evaluate_other(dns, arena, others.list[i], v);
    }
}
