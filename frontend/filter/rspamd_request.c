/* The header fields that tell Rspamd about a message. Its module http_headers reads the verdicts. */
#include "frontend/filter/rspamd.h"
#include "frontend/http/http_client.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"

#define TEXT_BYTES_MAX 1024
#define ADDRESS_BYTES_MAX (4 * TEXT_BYTES_MAX)

static enum err add_text(struct buf *out, const char *name, struct slice text)
{
    if (text.n == 0) {
        return OK;
    }
    return http_field_add(out, name, slice_sub(text, 0, TEXT_BYTES_MAX));
}

static enum err add_client(const struct filter_call *call, struct buf *out)
{
    const struct filter_mail *mail = call->mail;
    struct slice tls = slice_str(mail->tls);
    TRY(add_text(out, "MTA-Name", slice_str(mail->hostname)));
    TRY(add_text(out, "Queue-Id", slice_str(mail->id)));
    TRY(add_text(out, "IP", slice_str(mail->ip)));
    TRY(add_text(out, "Hostname", slice_str(call->client_name)));
    TRY(add_text(out, "Helo", slice_str(mail->helo)));
    TRY(add_text(out, "User", slice_str(mail->user))); /* Without it, mail from a home network gets 9 points. */
    TRY(add_text(out, "TLS-Version", piece_take(&tls, ' ')));
    return add_text(out, "TLS-Cipher", tls);
}

/* --- the envelope --- */

static enum err append_ascii(struct buf *out, struct slice text)
{
    for (size_t i = 0; i < text.n && i < TEXT_BYTES_MAX / 2; i++) {
        TRY(text.p[i] < 0x80 ? buf_append_u8(out, text.p[i]) : buf_printf(out, "%%%02X", text.p[i]));
    }
    return OK;
}

/* Rspamd 3.4 gives 8 points, which is Junk, for an address that has UTF-8 or no domain. So the domain is spelled as in
 * DNS, other bytes become %XX, and <postmaster> gets our name. */
static enum err address_spell(const char *address, const char *our_name, struct buf *out)
{
    SCOPED_ARENA(arena, ADDRESS_BYTES_MAX);
    struct mail_address parts = mail_address_split_str(address);
    struct slice domain = parts.has_at ? parts.domain : slice_str(our_name);
    struct slice ascii;
    TRY(append_ascii(out, parts.local));
    TRY(buf_append_u8(out, '@'));
    return append_ascii(out, idn_to_ascii(&arena, domain, &ascii) == OK ? ascii : domain);
}

static enum err add_address(struct buf *out, const char *name, const char *address, const char *our_name)
{
    SCOPED_BUF(path, ADDRESS_BYTES_MAX);
    TRY(buf_append_u8(&path, '<'));
    if (address[0] != '\0') {
        TRY(address_spell(address, our_name, &path));
    }
    TRY(buf_append_u8(&path, '>'));
    return http_field_add(out, name, buf_slice(&path));
}

static enum err add_envelope(const struct filter_mail *mail, struct buf *out)
{
    TRY(add_address(out, "From", mail->sender, mail->hostname));
    for (uint32_t i = 0; i < mail->n_recipients; i++) {
        enum err e = add_address(out, "Rcpt", mail->recipients[i], mail->hostname);
        if (e == ERR_LIMIT) {
            return OK;
        }
        TRY(e);
    }
    return OK;
}

/* --- verdicts, in the words of http_headers. A word that it does not know gives no symbol. --- */

static const char *const spf_words[] = {
    [VERDICT_NONE] = "na",
    [VERDICT_PASS] = "pass",
    [VERDICT_FAIL] = "fail",
    [VERDICT_SOFTFAIL] = "softfail",
    [VERDICT_NEUTRAL] = "neutral",
    [VERDICT_POLICY] = "neutral",
    [VERDICT_TEMPERROR] = "tempfail",
    [VERDICT_PERMERROR] = "permfail",
};

static const char *const dkim_words[] = {
    [VERDICT_NONE] = "na",
    [VERDICT_PASS] = "pass",
    [VERDICT_FAIL] = "fail",
    [VERDICT_SOFTFAIL] = "fail",
    [VERDICT_NEUTRAL] = "permfail",
    [VERDICT_POLICY] = "permfail",
    [VERDICT_TEMPERROR] = "tempfail",
    [VERDICT_PERMERROR] = "permfail",
};

static const char *dmarc_word(const struct dmarc_result *dmarc)
{
    static const char *const failures[] = {
        [DMARC_POLICY_NONE] = "softfail", [DMARC_POLICY_QUARANTINE] = "quarantine", [DMARC_POLICY_REJECT] = "reject"};
    return dmarc->verdict == VERDICT_FAIL ? failures[dmarc->policy] : spf_words[dmarc->verdict];
}

static enum err add_result(struct buf *out, const char *name, const char *word)
{
    return buf_printf(out, "%s: {\"result\":\"%s\"}\r\n", name, word);
}

/* The domain comes from the message, and Rspamd reads the field as UCL, which has macros and variables. */
static const char *plain_domain(const char *domain)
{
    size_t n = strspn(domain, "abcdefghijklmnopqrstuvwxyz0123456789.-_");
    return n > 0 && n <= DNS_NAME_BYTES_MAX && domain[n] == '\0' ? domain : "unknown";
}

static enum err add_dkim(struct buf *out, const struct dkim_results *dkim)
{
    if (dkim->n == 0) {
        return add_result(out, "DKIM", "na");
    }
    TRY(buf_append_str(out, "DKIM: {\"results\":["));
    for (uint32_t i = 0; i < dkim->n; i++) {
        TRY(buf_printf(out, "%s{\"domain\":\"%s\",\"result\":\"%s\"}", i > 0 ? "," : "",
                       plain_domain(dkim->list[i].domain), dkim_words[dkim->list[i].verdict]));
    }
    return buf_append_str(out, "]}\r\n");
}

static enum err add_verdicts(const struct verdicts *v, struct buf *out)
{
    TRY(add_result(out, "SPF", spf_words[v->spf.verdict]));
    TRY(add_dkim(out, &v->dkim));
    return add_result(out, "DMARC", dmarc_word(&v->dmarc));
}

enum err rspamd_request_fields(const struct filter_call *call, struct buf *out)
{
    TRY(add_client(call, out));
    if (call->mail->verdicts != NULL) {
        TRY(add_verdicts(call->mail->verdicts, out));
    }
    if (call->mail->account != NULL) { /* under this name Rspamd keeps what it has learnt for the user
                                        * (rspamd_learn.c) */
        TRY(add_text(out, "Deliver-To", slice_str(call->mail->account)));
    }
    return add_envelope(call->mail, out);
}
