#include "frontend/smtp/smtp_inspect.h"

#include "frontend/smtp/smtp_verify.h"
#include "frontend/verify/dmarc.h"
#include "frontend/verify/results_field.h"

#define CHECKS_BYTES_MAX (4 * 1024 * 1024)

bool smtp_inspect_wanted(const struct smtp_session *s)
{
    const struct smtp_envelope *e = &s->envelope;
    if (s->cfg->spool == NULL || s->role == SMTP_ROLE_SUBMISSION) {
        return false;
    }
    if ((s->cfg->verify_dns != NULL || s->cfg->filters != NULL) && smtp_session_from_outside(s)) {
        return true;
    }
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (e->targets[i].has_senders) {
            return true;
        }
    }
    return false;
}

bool smtp_inspect_may_verify_submission(const struct smtp_session *s)
{
    return s->role == SMTP_ROLE_SUBMISSION && s->envelope.n_targets > 0 && s->cfg->verify_dns != NULL &&
           s->cfg->spool != NULL;
}

void smtp_inspect_init(struct smtp_inspect *h, struct smtp_session *s)
{
    *h = (struct smtp_inspect){.session = s, .verifies = smtp_verify_wanted(s)};
    spooled_init(&h->mail, s->cfg->spool);
    arena_init(&h->arena, CHECKS_BYTES_MAX);
    buf_init(&h->results, RESULTS_FIELD_BYTES_MAX);
}

void smtp_inspect_fini(struct smtp_inspect *h)
{
    spooled_fini(&h->mail);
    arena_fini(&h->arena);
    buf_fini(&h->results);
}

/* The header has ended, so DNS can look for keys and policy while the body comes. */
static enum err checks_begin(struct smtp_inspect *h)
{
    struct dns_resolver dns = smtp_verify_resolver(h->session);
    struct slice header = buf_slice(&h->mail.header);
    bool whole = h->mail.state != SPOOLED_CUT;
    dmarc_begin(&dns.resolver, header, whole, &h->arena, &h->verdicts.dmarc);
    return signatures_begin(&dns.resolver, slice_sub(header, 0, whole ? header.n : 0), &h->arena, &h->signatures);
}

enum err smtp_inspect_write(struct smtp_inspect *h, struct slice bytes)
{
    struct slice body;
    TRY(spooled_write(&h->mail, bytes, &body));
    if (!h->verifies || h->mail.state == SPOOLED_HEADER) {
        return OK;
    }
    if (h->signatures == NULL) {
        TRY(checks_begin(h));
    }
    signatures_write(h->signatures, body);
    return OK;
}

size_t smtp_inspect_memory(const struct smtp_inspect *h)
{
    return h->mail.header.len + h->mail.body.memory.len + h->arena.used_bytes;
}

static enum err checks_finish(struct smtp_inspect *h)
{
    struct smtp_session *s = h->session;
    if (h->signatures == NULL) { /* a header without a body */
        TRY(checks_begin(h));
    }
    const bool submitted = s->role == SMTP_ROLE_SUBMISSION; /* where a user sits proves nothing, and is not told */
    const struct spf_result none = spf_result_none();
    const struct spf_result *spf = submitted ? &none : smtp_verify_spf(s);
    if (spf == NULL) {
        return ERR_NOMEM;
    }
    struct dns_resolver dns = smtp_verify_resolver(s);
    h->verdicts.spf = *spf;
    signatures_finish(h->signatures, &dns.resolver, smtp_session_wall_s(s), &h->verdicts);
    dns = smtp_verify_resolver(s); /* a signer's slow DNS must not use up the time for the author's */
    dmarc_finish(&dns.resolver, &h->arena, &h->verdicts);
    return results_field_value(&h->verdicts, smtp_session_authserv_id(s), submitted ? "" : conn_peer_ip(s->conn),
                               &h->results);
}

/* Forged results are removed only now, since a signature may cover them. */
enum err smtp_inspect_finish(struct smtp_inspect *h)
{
    if (h->verifies) {
        TRY(checks_finish(h));
    }
    if (smtp_session_from_outside(h->session)) {
        spooled_results_drop(&h->mail, smtp_session_authserv_id(h->session));
    }
    return OK;
}

const struct verdicts *smtp_inspect_verdicts(const struct smtp_inspect *h)
{
    return h->verifies ? &h->verdicts : NULL;
}
