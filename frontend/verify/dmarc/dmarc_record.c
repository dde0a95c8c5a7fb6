#include "frontend/verify/dmarc/dmarc_record.h"

#include "frontend/verify/lexical.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

enum tag { TAG_P, TAG_SP, TAG_NP, TAG_ADKIM, TAG_ASPF, TAG_T, TAG_PCT, TAG_PSD, TAG_RUA, TAGS };

/* The values of a record. That of an absent tag has no pointer. */
struct tags {
    struct slice of[TAGS];
};

/* dmarc-record = dmarc-version *( ";" name "=" value ) [ ";" ], with white space around each part. What is unknown,
 * malformed or repeated is ignored. */
static struct tags read_tags(struct slice text)
{
    static const char *const names[TAGS] = {
        [TAG_P] = "p", [TAG_SP] = "sp",   [TAG_NP] = "np",   [TAG_ADKIM] = "adkim", [TAG_ASPF] = "aspf",
        [TAG_T] = "t", [TAG_PCT] = "pct", [TAG_PSD] = "psd", [TAG_RUA] = "rua",
    };
    struct tags tags = {0};
    while (text.n > 0) {
        struct slice value = piece_cut(&text, ';');
        struct slice name = piece_take(&value, '=');
        for (size_t i = 0; i < TAGS; i++) {
            if (tags.of[i].p == NULL && slice_ieq_str(name, names[i])) {
                tags.of[i] = slice_trim(value);
            }
        }
    }
    return tags;
}

bool dmarc_is_record(struct slice text)
{
    struct slice version = piece_cut(&text, ';');
    return slice_ieq_str(piece_take(&version, '='), "v") && slice_eq_str(slice_trim(version), "DMARC1");
}

enum dmarc_suffix dmarc_record_suffix(struct slice text)
{
    struct slice psd = read_tags(text).of[TAG_PSD];
    if (slice_ieq_str(psd, "y")) {
        return DMARC_SUFFIX_YES;
    }
    if (slice_ieq_str(psd, "n")) {
        return DMARC_SUFFIX_NO;
    }
    return DMARC_SUFFIX_UNKNOWN;
}

static bool read_policy(struct slice value, enum dmarc_policy *out)
{
    static const char *const names[] = {
        [DMARC_POLICY_NONE] = "none", [DMARC_POLICY_QUARANTINE] = "quarantine", [DMARC_POLICY_REJECT] = "reject"};
    for (enum dmarc_policy p = DMARC_POLICY_NONE; p <= DMARC_POLICY_REJECT; p++) {
        if (slice_ieq_str(value, names[p])) {
            *out = p;
            return true;
        }
    }
    return false;
}

static bool read_policy_or(struct slice value, enum dmarc_policy absent, enum dmarc_policy *out)
{
    *out = absent;
    return value.p == NULL || read_policy(value, out);
}

static bool read_policies(const struct tags *tags, struct dmarc_record *r)
{
    return read_policy(tags->of[TAG_P], &r->p) && read_policy_or(tags->of[TAG_SP], r->p, &r->sp) &&
           read_policy_or(tags->of[TAG_NP], r->sp, &r->np);
}

/* RFC 9989 has replaced pct=0 by t=y, but records of RFC 7489 still say it the old way, and their owners count on it.
 * Any other percentage is ignored. */
static bool is_testing(const struct tags *tags)
{
    if (tags->of[TAG_T].p == NULL) {
        return slice_eq_str(tags->of[TAG_PCT], "0");
    }
    return slice_ieq_str(tags->of[TAG_T], "y");
}

/* scheme ":" and the characters of RFC 3986. */
static bool is_uri(struct slice text)
{
    struct slice scheme = lexical_take_plain(&text, "+-.");
    return scheme.n > 0 && lexical_is_letter(scheme.p[0]) && lexical_take(&text, ':') &&
           lexical_take_plain(&text, "-._~:/?#[]@!$&'()*+=%").n > 0 && text.n == 0;
}

/* Those of the list that are URIs, as far as they fit. NULL without memory. */
static const char *keep_uris(struct slice list, struct arena *arena)
{
    size_t bytes_max = size_min(list.n, DMARC_RUA_BYTES_MAX);
    size_t n = 0;
    char *kept = arena_zalloc(arena, bytes_max + 1);
    while (kept != NULL && list.n > 0) {
        struct slice uri = piece_take(&list, ',');
        if (!is_uri(uri) || n + (n > 0) + uri.n > bytes_max) {
            continue;
        }
        if (n > 0) {
            kept[n++] = ',';
        }
        memcpy(kept + n, uri.p, uri.n);
        n += uri.n;
    }
    return kept;
}

enum err dmarc_record_parse(struct slice text, struct arena *arena, struct dmarc_record *out)
{
    struct tags tags = read_tags(text);
    struct dmarc_record r = {.domain = "",
                             .dkim_strict = slice_ieq_str(tags.of[TAG_ADKIM], "s"),
                             .spf_strict = slice_ieq_str(tags.of[TAG_ASPF], "s"),
                             .testing = is_testing(&tags),
                             .rua = keep_uris(tags.of[TAG_RUA], arena)};
    TRY_ALLOC(r.rua);
    if (!read_policies(&tags, &r)) {
        if (r.rua[0] == '\0') {
            return ERR_INVAL;
        }
        r.p = r.sp = r.np = DMARC_POLICY_NONE;
    }
    *out = r;
    return OK;
}
