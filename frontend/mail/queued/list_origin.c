#include "frontend/mail/queued/list_origin.h"

#include "frontend/mail/queued_signing.h"
#include "frontend/verify/dmarc/dmarc_disposition.h"

struct saved_origin {
    Pb__ListVerdicts verdicts;
    Pb__QueueSigning seal;
    char *dkim_domains[DKIM_SIGNATURES_MAX];
};

static void verdicts_save(const struct verdicts *v, struct dmarc_disposition asked, struct saved_origin *out)
{
    Pb__ListVerdicts *saved = &out->verdicts;
    pb__list_verdicts__init(saved);
    saved->ambiguous = v->dmarc.ambiguous;
    saved->policy = asked.policy;
    saved->undecided = asked.undecided;
    saved->dkim_domains = out->dkim_domains;
    if (v->spf.verdict == VERDICT_PASS && !v->spf.of_helo) {
        saved->spf_domain = (char *)(uintptr_t)v->spf.domain;
    }
    if (v->dmarc.verdict == VERDICT_PASS || v->dmarc.spf_aligned || v->dmarc.dkim_aligned) {
        saved->aligned_domain = (char *)(uintptr_t)v->dmarc.domain;
    }
    for (uint32_t i = 0; i < v->dkim.n; i++) {
        if (v->dkim.list[i].verdict == VERDICT_PASS) {
            saved->dkim_domains[saved->n_dkim_domains++] = (char *)(uintptr_t)v->dkim.list[i].domain;
        }
    }
}

enum err list_origin_save(const struct submit_content *content, const char *trusted_sealers, struct arena *arena,
                          Pb__ListOrigin *io)
{
    const struct verdicts *v = content->verdicts;
    if (content->signing_domain != NULL) {
        io->signing_domain = (char *)(uintptr_t)content->signing_domain;
    }
    if (v == NULL) {
        return OK;
    }
    struct saved_origin *saved = arena_alloc(arena, sizeof(*saved));
    TRY_ALLOC(saved);
    verdicts_save(v, dmarc_disposition_of(v, trusted_sealers), saved);
    io->verdicts = &saved->verdicts;
    if (!v->arc.sealable || content->results.n > QUEUED_SEAL_RESULTS_BYTES_MAX) {
        return OK;
    }
    io->seal = &saved->seal;
    return queued_seal_save(content, arena, io->seal);
}

static struct dmarc_result dmarc_restore(const Pb__ListVerdicts *saved)
{
    struct dmarc_result d = {.domain = saved->aligned_domain,
                             .dkim_aligned = saved->aligned_domain[0] != '\0',
                             .ambiguous = saved->ambiguous,
                             .record = {.domain = "", .rua = ""},
                             .why = ""};
    if (saved->policy == DMARC_POLICY_QUARANTINE || saved->policy == DMARC_POLICY_REJECT) {
        d.verdict = VERDICT_FAIL;
        d.policy = (enum dmarc_policy)saved->policy;
    } else if (saved->undecided) {
        d.verdict = VERDICT_TEMPERROR;
    }
    return d;
}

static void verdicts_restore(const Pb__ListVerdicts *saved, struct verdicts *out)
{
    *out = (struct verdicts){.spf = spf_result_none(),
                             .dmarc = dmarc_restore(saved),
                             .arc = {.sealer = "", .unchecked_sealer = "", .why = ""}};
    if (saved->spf_domain[0] != '\0') {
        out->spf.verdict = VERDICT_PASS;
        out->spf.domain = saved->spf_domain;
    }
    for (; out->dkim.n < saved->n_dkim_domains && out->dkim.n < DKIM_SIGNATURES_MAX; out->dkim.n++) {
        out->dkim.list[out->dkim.n] = (struct dkim_result){VERDICT_PASS, saved->dkim_domains[out->dkim.n], "", "", ""};
    }
}

enum err list_origin_restore(const Pb__ListOrigin *origin, struct slice header, struct arena *arena,
                             struct submit_content *io)
{
    if (origin->signing_domain[0] != '\0') {
        io->signing_domain = origin->signing_domain;
    }
    if (origin->verdicts == NULL) {
        return OK;
    }
    struct verdicts *v = arena_alloc(arena, sizeof(*v));
    TRY_ALLOC(v);
    verdicts_restore(origin->verdicts, v);
    io->verdicts = v;
    if (origin->seal == NULL) {
        return OK;
    }
    return queued_seal_restore(origin->seal, header, arena, &v->arc, &io->results);
}
