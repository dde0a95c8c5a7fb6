#include "frontend/mail/local_dmarc.h"

#include "frontend/mail/screen/dmarc_setting.h"
#include "frontend/net/fiber.h"
#include "frontend/verify/dkim/signatures.h"
#include "frontend/verify/dmarc/dmarc.h"
#include "frontend/verify/results_field.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/authres.h"
#include "proto/message/mail_address.h"

#define CHECKS_BYTES_MAX (4 * 1024 * 1024)

static enum err hash_body(const struct spooled_message *mail, struct signatures *signatures)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    for (uint64_t at = 0; mail->state == SPOOLED_BODY && at < spool_bytes(&mail->body); at += piece.n) {
        TRY(spool_read(&mail->body, at, &scratch, &piece));
        signatures_write(signatures, piece);
        fiber_yield();
    }
    return OK;
}

/* No server has connected, so SPF says nothing. */
static enum err verify_spooled(const struct local_dmarc_config *cfg, const struct local_dmarc_mail *mail,
                               struct arena *arena, struct verdicts *out)
{
    const uint64_t client = hash_table_key(mail->originator, strlen(mail->originator));
    const bool whole = mail->content->state != SPOOLED_CUT;
    struct slice header = buf_slice(&mail->content->header);
    struct dns_resolver dns = dns_resolver_make(cfg->dns, client, cfg->time_ms);
    struct signatures *signatures;
    *out = (struct verdicts){.spf = spf_result_none()};
    dmarc_begin(&dns.resolver, header, whole, arena, &out->dmarc);
    TRY(signatures_begin(&dns.resolver, slice_sub(header, 0, whole ? header.n : 0), arena, &signatures));
    TRY(hash_body(mail->content, signatures));
    signatures_finish(signatures, &dns.resolver, clock_wall_s(clock_system()), out);
    dns = dns_resolver_make(cfg->dns, client, cfg->time_ms);
    dmarc_finish(&dns.resolver, arena, out);
    return OK;
}

/* Below the Return-Path. The value is folded already, which spooled_field_insert keeps. */
static enum err put_results(const struct local_dmarc_config *cfg, const struct verdicts *v,
                            struct spooled_message *mail)
{
    SCOPED_BUF(results, RESULTS_FIELD_BYTES_MAX);
    TRY(results_field_value(v, cfg->authserv_id, "", &results));
    return spooled_field_insert(mail, 1, slice_str(MSG_AUTHRES_FIELD), buf_slice(&results));
}

static enum err apply_setting(struct backend *b, const struct local_dmarc_config *cfg,
                              const struct local_dmarc_mail *mail, const struct verdicts *v,
                              struct local_dmarc_outcome *io)
{
    const struct dmarc_disposition asked = dmarc_disposition_of(v, cfg->trusted_sealers);
    enum dmarc_policy setting = DMARC_POLICY_NONE;
    io->asked = asked.policy;
    if (!dmarc_disposition_is_none(asked)) {
        enum dmarc_policy unset = DMARC_POLICY_NONE;
        if (!dmarc_default_accepts_undecided(cfg->dns, asked)) {
            unset = dmarc_setting_default(buf_slice(&mail->content->header));
        }
        TRY(dmarc_setting_get(b, mail->recipient, unset, &setting));
    }
    if (asked.undecided && setting != DMARC_POLICY_NONE) {
        io->reply = dmarc_deferral();
    } else if (dmarc_milder(asked.policy, setting) == DMARC_POLICY_REJECT) {
        io->reply = dmarc_refusal(&v->dmarc);
    } else {
        io->junk = dmarc_milder(asked.policy, setting) == DMARC_POLICY_QUARANTINE;
    }
    return OK;
}

enum err local_dmarc_check(struct backend *b, const struct local_dmarc_config *cfg, const struct local_dmarc_mail *mail,
                           struct local_dmarc_outcome *out)
{
    const bool verifies = cfg->dns != NULL && (mail->flags & QUEUE_FLAG_UNVERIFIED) != 0;
    struct local_dmarc_outcome outcome = {.junk = false};
    struct verdicts v;
    SCOPED_ARENA(arena, CHECKS_BYTES_MAX);
    if (verifies) {
        TRY(verify_spooled(cfg, mail, &arena, &v));
        TRY(apply_setting(b, cfg, mail, &v, &outcome));
    }
    if (verifies || (mail->flags & QUEUE_FLAG_STORED) != 0) {
        spooled_results_drop(mail->content, cfg->authserv_id);
        TRY(spooled_end_cut_header(mail->content));
    }
    if (verifies) {
        TRY(put_results(cfg, &v, mail->content));
    }
    *out = outcome;
    return OK;
}
