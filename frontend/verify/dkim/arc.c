#include "frontend/verify/dkim/arc.h"

#include "frontend/verify/dkim/arc_sets.h"
#include "frontend/verify/dmarc/dmarc_author.h"
#include "frontend/verify/lexical.h"
#include "proto/base/scope.h"

/* The keys of older seals are asked for one by one, so a forged chain makes few questions (RFC 8617, 9.2). */
#define PREFETCHED_SEALS 4

static void fail_chain(struct arc *a, const char *why)
{
    a->result.verdict = VERDICT_FAIL;
    a->result.why = why;
    a->result.dmarc_passed = false;
    a->result.chain = NULL;
}

/* Each seal covers all that the one before it covers, so one running hash serves them all, and our own. */
static enum err read_seals(struct arc *a, const struct arc_sets *sets, struct arena *arena)
{
    SHA256_CTX *chain = arena_alloc(arena, sizeof(*chain));
    a->seals = arena_calloc(arena, sets->highest, sizeof(*a->seals));
    if (chain == NULL || a->seals == NULL) {
        return ERR_NOMEM;
    }
    SHA256_Init(chain);
    for (uint32_t i = 0; i < sets->highest; i++) {
        const struct dkim_header_field *set = sets->fields[i];
        dkim_header_hash_field(&set[ARC_RESULTS], DKIM_RELAXED, chain);
        dkim_header_hash_field(&set[ARC_SIGNATURE], DKIM_RELAXED, chain);
        TRY(dkim_signature_read_seal(&set[ARC_SEAL], chain, arena, &a->seals[i]));
        dkim_header_hash_field(&set[ARC_SEAL], DKIM_RELAXED, chain);
    }
    a->result.chain = chain;
    return OK;
}

/* Some sealers name the author's organisation, and some name nobody. */
static enum err check_author(struct arc *a, struct slice named, struct slice header, struct arena *arena)
{
    const char *vouched;
    const char *author;
    const char *why;
    if (!a->result.dmarc_passed || named.n == 0) {
        return OK;
    }
    enum err e = lexical_domain(named, arena, &vouched);
    if (e == OK) {
        e = dmarc_author(header, arena, &author, &(struct dmarc_others){.n = 0}, &why);
    }
    a->result.dmarc_passed = e == OK && lexical_is_within(author, vouched);
    return e == ERR_NOMEM ? e : OK;
}

static enum err read_newest(struct arc *a, const struct dkim_header_field *set, struct dkim_header *header,
                            struct arena *arena)
{
    const struct dkim_header_field *f = &set[ARC_SIGNATURE];
    struct dkim_tags tags;
    TRY(dkim_signature_read_arc(f, "simple/simple", header, arena, &a->readings[a->n_readings++]));
    if (dkim_tags_parse(f->value, &tags) && dkim_tags_find(&tags, "c") == NULL) {
        TRY(dkim_signature_read_arc(f, "relaxed/relaxed", header, arena, &a->readings[a->n_readings++]));
    }
    /* The results are about the author who was named then. */
    struct slice named = {0};
    a->result.dmarc_passed = a->readings[0].covers_from && arc_results_dmarc_passed(set[ARC_RESULTS].value, &named);
    return check_author(a, named, header->text, arena);
}

static enum err read_chain(struct arc *a, const struct arc_sets *sets, struct dkim_header *header, struct resolver *dns,
                           struct arena *arena)
{
    a->result.verdict = VERDICT_PASS;
    TRY(read_seals(a, sets, arena));
    TRY(read_newest(a, sets->fields[sets->highest - 1], header, arena));
    dkim_check_prefetch(&a->readings[0], dns);
    for (uint32_t i = 1; i <= sets->highest && i <= PREFETCHED_SEALS; i++) {
        dkim_check_prefetch(&a->seals[sets->highest - i], dns);
    }
    return OK;
}

enum err arc_begin(struct arc *a, struct dkim_header *header, struct resolver *dns, struct arena *arena)
{
    *a = (struct arc){.result = {.sealer = "", .why = "", .sealable = true, .unchecked_sealer = ""}};
    if (!arc_sets_present(header->text)) {
        return OK;
    }
    SCOPED_ARENA(scratch, 2 * sizeof(struct arc_sets));
    struct arc_sets *sets = arena_zalloc(&scratch, sizeof(*sets));
    TRY_ALLOC(sets);
    arc_sets_collect(header->text, sets);
    a->result.instances = sets->highest;
    a->result.sealable = !sets->ended && sets->highest < ARC_SETS_MAX;
    if (sets->fault != NULL) {
        fail_chain(a, sets->fault);
        return OK;
    }
    return read_chain(a, sets, header, dns, arena);
}

/* The first signature that does not pass, or NULL. */
static const struct dkim_signature *first_broken(struct arc *a, const struct dkim_body bodies[DKIM_FORMS],
                                                 struct resolver *dns, int64_t now_s)
{
    const struct dkim_signature *broken = &a->readings[0];
    for (uint32_t i = 0; i < a->n_readings && broken != NULL; i++) {
        dkim_check_message(&a->readings[i], bodies, dns, now_s);
        if (a->readings[i].result.verdict == VERDICT_PASS) {
            broken = NULL;
        } else if (a->readings[i].result.verdict == VERDICT_TEMPERROR) {
            broken = &a->readings[i];
        }
    }
    if (broken != NULL) {
        return broken;
    }
    for (uint32_t i = a->result.instances; i-- > 0;) {
        dkim_check_header(&a->seals[i], dns);
        if (a->seals[i].result.verdict != VERDICT_PASS) {
            return &a->seals[i];
        }
    }
    return NULL;
}

void arc_finish(struct arc *a, const struct dkim_body bodies[DKIM_FORMS], struct resolver *dns, int64_t now_s)
{
    if (a->result.verdict != VERDICT_PASS) {
        return;
    }
    const struct dkim_signature *broken = first_broken(a, bodies, dns, now_s);
    const char *sealer = a->seals[a->result.instances - 1].result.domain;
    if (broken == NULL) {
        a->result.sealer = sealer;
        return;
    }
    if (broken->result.verdict == VERDICT_TEMPERROR) {
        a->result.sealable = false; /* cv=fail would end for good a chain that the next server may find whole */
        a->result.unchecked_sealer = a->result.dmarc_passed ? sealer : "";
    }
    fail_chain(a, broken->result.why);
}

static enum err restore_chain(struct slice header, struct arena *arena, struct arc_result *io)
{
    struct arc_sets *sets = arena_zalloc(arena, sizeof(*sets));
    SHA256_CTX *chain = arena_alloc(arena, sizeof(*chain));
    if (sets == NULL || chain == NULL) {
        return ERR_NOMEM;
    }
    arc_sets_collect(header, sets);
    io->verdict = VERDICT_PASS;
    io->sealable = io->sealable && sets->fault == NULL && !sets->ended && sets->highest == io->instances;
    io->chain = chain;
    SHA256_Init(chain);
    for (uint32_t i = 0; io->sealable && i < sets->highest * ARC_FIELDS; i++) {
        dkim_header_hash_field(&sets->fields[i / ARC_FIELDS][i % ARC_FIELDS], DKIM_RELAXED, chain);
    }
    return OK;
}

enum err arc_result_restore(struct slice header, uint32_t instances, bool failed, struct arena *arena,
                            struct arc_result *out)
{
    *out = (struct arc_result){.verdict = VERDICT_NONE, .instances = instances, .sealable = instances < ARC_SETS_MAX};
    if (failed) {
        out->verdict = VERDICT_FAIL;
    } else if (instances > 0) {
        TRY(restore_chain(header, arena, out));
    }
    return OK;
}
