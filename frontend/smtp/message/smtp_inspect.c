#include "frontend/smtp/message/smtp_inspect.h"

#include "frontend/smtp/checks/smtp_srs.h"
#include "frontend/smtp/session/smtp_verify.h"
#include "frontend/verify/dmarc/dmarc.h"
#include "frontend/verify/results_field.h"

#define CHECKS_BYTES_MAX (4 * 1024 * 1024)

bool smtp_inspect_needs_screening(const struct smtp_envelope *e)
{
    for (uint32_t i = 0; i < e->n_targets; i++) {
        if (e->targets[i].has_senders) {
            return true;
        }
    }
    return e->forwarder_has_senders || e->shares_remotes;
}

bool smtp_inspect_wanted(const struct smtp_session *s)
{
    const bool checked =
        smtp_session_filters(s) != NULL || (s->cfg->verify_dns != NULL && smtp_session_from_outside(s));
    return s->cfg->spool != NULL &&
           (checked || smtp_inspect_needs_screening(&s->envelope) || smtp_srs_is_addressed(&s->envelope));
}

bool smtp_inspect_may_verify_submission(const struct smtp_session *s)
{
    return s->role == SMTP_ROLE_SUBMISSION && s->envelope.n_targets + s->envelope.n_lists > 0 &&
           s->cfg->verify_dns != NULL && s->cfg->spool != NULL;
}

void smtp_inspect_init(struct smtp_inspect *in, struct smtp_session *s)
{
    *in = (struct smtp_inspect){.session = s, .verifies = smtp_verify_wanted(s)};
    spooled_init(&in->mail, smtp_session_spool(s));
    arena_init(&in->arena, CHECKS_BYTES_MAX);
    buf_init(&in->results, RESULTS_FIELD_BYTES_MAX);
}

void smtp_inspect_fini(struct smtp_inspect *in)
{
    spooled_fini(&in->mail);
    arena_fini(&in->arena);
    buf_fini(&in->results);
}

/* The header has ended, so DNS can look for keys and policy while the body comes. */
static enum err checks_begin(struct smtp_inspect *in)
{
    struct dns_resolver dns = smtp_verify_resolver(in->session);
    struct slice header = buf_slice(&in->mail.header);
    bool whole = in->mail.state != SPOOLED_CUT;
    dmarc_begin(&dns.resolver, header, whole, &in->arena, &in->verdicts.dmarc);
    return signatures_begin(&dns.resolver, slice_sub(header, 0, whole ? header.n : 0), &in->arena, &in->signatures);
}

enum err smtp_inspect_write(struct smtp_inspect *in, struct slice bytes)
{
    struct slice body;
    TRY(spooled_write(&in->mail, bytes, &body));
    if (!in->verifies || in->mail.state == SPOOLED_HEADER) {
        return OK;
    }
    if (in->signatures == NULL) {
        TRY(checks_begin(in));
    }
    signatures_write(in->signatures, body);
    return OK;
}

size_t smtp_inspect_memory(const struct smtp_inspect *in)
{
    return in->mail.header.len + in->mail.body.memory.len + in->arena.used_bytes;
}

static enum err checks_finish(struct smtp_inspect *in)
{
    struct smtp_session *s = in->session;
    if (in->signatures == NULL) { /* a header without a body */
        TRY(checks_begin(in));
    }
    const bool submitted = s->role == SMTP_ROLE_SUBMISSION; /* where a user sits proves nothing, and is not told */
    const struct spf_result none = spf_result_none();
    const struct spf_result *spf = submitted ? &none : smtp_verify_spf(s);
    TRY_ALLOC(spf);
    struct dns_resolver dns = smtp_verify_resolver(s);
    in->verdicts.spf = *spf;
    signatures_finish(in->signatures, &dns.resolver, smtp_session_wall_s(s), &in->verdicts);
    dns = smtp_verify_resolver(s); /* a signer's slow DNS must not use up the time for the author's */
    dmarc_finish(&dns.resolver, &in->arena, &in->verdicts);
    return results_field_value(&in->verdicts, smtp_session_authserv_id(s), submitted ? "" : conn_peer_ip(s->conn),
                               &in->results);
}

/* Forged results are removed only now, since a signature may cover them. */
enum err smtp_inspect_finish(struct smtp_inspect *in)
{
    if (in->verifies) {
        TRY(checks_finish(in));
    }
    if (smtp_session_from_outside(in->session)) {
        spooled_results_drop(&in->mail, smtp_session_authserv_id(in->session));
    }
    return OK;
}

const struct verdicts *smtp_inspect_verdicts(const struct smtp_inspect *in)
{
    return in->verifies ? &in->verdicts : NULL;
}
