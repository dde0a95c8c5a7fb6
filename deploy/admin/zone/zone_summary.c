#include "deploy/admin/zone/zone_summary.h"

#include <stdio.h>

#define SUMMARY_REASON_BYTES_MAX 400

static const struct {
    const char *purpose;
    const char *without;
} sentences[] = {
    [ZONE_ADDRESS] = {"It gives the server's address.", "Nobody can reach the server without it."},
    [ZONE_MX] = {"It tells other servers where to deliver the domain's mail.", "Mail does not arrive here without it."},
    [ZONE_SPF] = {"It names the servers that may send the domain's mail.",
                  "Receivers may take your mail for spam without it."},
    [ZONE_DKIM] = {"It lets receivers check the signature of the domain's mail.",
                   "Receivers cannot check your mail's signature without it."},
    [ZONE_DMARC] = {"It tells receivers what to do with forged mail.",
                    "Large providers may refuse your mail without it."},
    [ZONE_MTA_STS] = {"It asks other servers to deliver over verified TLS.", "Mail works without it."},
    [ZONE_TLS_RPT] = {"It asks other servers to report failures of TLS.", "Mail works without it."},
    [ZONE_AUTOCONFIG] = {"It helps mail programs to find their settings.",
                         "People may have to type their settings without it."},
    [ZONE_CLAIM] = {"It proves that the domain is yours.", "The domain is pending, and its mail is not signed."},
};

static void verdict_summarize(const struct zone_record *r, const struct zone_verdict *verdict, char *out)
{
    const char *purpose = sentences[r->purpose].purpose;
    const char *without = sentences[r->purpose].without;
    const char *why = phrase_text(phrase_in(&verdict->why));
    switch (verdict->status) {
    case ZONE_OK:
        if (why[0] != '\0') {
            snprintf(out, ZONE_SUMMARY_BYTES, "The record is right, but %.*s.", SUMMARY_REASON_BYTES_MAX, why);
        } else {
            snprintf(out, ZONE_SUMMARY_BYTES, "The record is right. %s", purpose);
        }
        break;
    case ZONE_SKIPPED:
        snprintf(out, ZONE_SUMMARY_BYTES, "The record is not checked. %s", purpose);
        break;
    case ZONE_OPTIONAL:
    case ZONE_MISSING:
        if (slice_eq_str(phrase_code(phrase_in(&verdict->why)), "dns.absent")) {
            snprintf(out, ZONE_SUMMARY_BYTES, "The record is not published yet. %s", without);
        } else {
            snprintf(out, ZONE_SUMMARY_BYTES, "Do not publish the record yet: %.*s.", SUMMARY_REASON_BYTES_MAX, why);
        }
        break;
    case ZONE_UNKNOWN:
        snprintf(out, ZONE_SUMMARY_BYTES, "The record could not be checked (%.*s).", SUMMARY_REASON_BYTES_MAX, why);
        break;
    case ZONE_WRONG:
        snprintf(out, ZONE_SUMMARY_BYTES, "The published record is wrong: %.*s.", SUMMARY_REASON_BYTES_MAX, why);
        break;
    }
}

const char *zone_summary(const struct zone_record *r, const struct zone_verdict *verdict, char out[ZONE_SUMMARY_BYTES])
{
    if (verdict == NULL) {
        snprintf(out, ZONE_SUMMARY_BYTES, "%s", sentences[r->purpose].purpose);
    } else {
        verdict_summarize(r, verdict, out);
    }
    return out;
}
