#include "frontend/verify/dkim/dkim_signature.h"

#include "frontend/verify/lexical.h"
#include "proto/message/mail_address.h"

#define BEGINS_BYTES 8

void dkim_signature_decide(struct dkim_signature *s, enum verdict verdict, const char *why)
{
    if (dkim_signature_undecided(s)) {
        s->result.verdict = verdict;
        s->result.why = why;
    }
}

static void require(struct dkim_signature *s, bool holds, const char *otherwise)
{
    if (!holds) {
        dkim_signature_decide(s, VERDICT_PERMERROR, otherwise);
    }
}

/* --- names --- */

/* As DNS spells it (RFC 8616, 5), or "" if it is no name. */
static enum err read_name(struct slice text, struct arena *arena, const char **out)
{
    *out = "";
    if (lexical_domain(text, arena, out) == ERR_NOMEM) {
        return ERR_NOMEM;
    }
    return OK;
}

static const char *begins_of(struct slice b, struct arena *arena)
{
    uint8_t digits[BEGINS_BYTES];
    size_t n = 0;
    for (size_t i = 0; i < b.n && n < sizeof(digits); i++) {
        if (lexical_is_plain(b.p[i], "+/")) {
            digits[n++] = b.p[i];
        }
    }
    return arena_slice_str(arena, slice_make(digits, n));
}

static enum err read_names(const struct dkim_tags *tags, struct arena *arena, struct dkim_signature *s)
{
    struct dkim_result *r = &s->result;
    TRY(read_name(dkim_tags_get(tags, "d", ""), arena, &r->domain));
    TRY(read_name(dkim_tags_get(tags, "s", ""), arena, &r->selector));
    r->begins = begins_of(s->b, arena);
    s->key_name = arena_printf(arena, "%s._domainkey.%s", r->selector, r->domain);
    if (r->begins == NULL || s->key_name == NULL) {
        return ERR_NOMEM;
    }
    require(s, domain_name_valid(slice_str(s->key_name), DOMAIN_DNS), "bad domain or selector");
    return OK;
}

/* sig-i-tag = "i" [FWS] "=" [FWS] [ Local-part ] "@" domain-name */
static enum err read_identity(const struct dkim_tags *tags, struct arena *arena, struct dkim_signature *s)
{
    if (dkim_tags_find(tags, "i") == NULL) {
        return OK;
    }
    struct mail_address identity = mail_address_split(dkim_tags_get(tags, "i", ""));
    const char *name = "";
    if (identity.has_at) {
        TRY(read_name(identity.domain, arena, &name));
    }
    s->for_subdomain = strcmp(name, s->result.domain) != 0;
    require(s, lexical_is_within(name, s->result.domain), "identity is outside the domain");
    return OK;
}

/* --- other tags --- */

static uint64_t read_number(const struct dkim_tags *tags, const char *name, uint64_t otherwise,
                            struct dkim_signature *s)
{
    uint64_t n = otherwise;
    if (dkim_tags_find(tags, name) != NULL) {
        require(s, slice_u64(dkim_tags_get(tags, name, ""), &n) == OK, "bad number");
    }
    return n;
}

static void read_algorithm(struct slice a, struct dkim_signature *s)
{
    s->key_type = "rsa";
    if (slice_ieq_str(a, "ed25519-sha256")) {
        s->key_type = "ed25519";
    } else if (slice_ieq_str(a, "rsa-sha1")) { /* RFC 8301, 3.1 */
        dkim_signature_decide(s, VERDICT_POLICY, "SHA-1 is too weak");
    } else {
        require(s, slice_ieq_str(a, "rsa-sha256"), "unknown algorithm");
    }
}

static enum dkim_form read_form(struct slice name, struct dkim_signature *s)
{
    if (slice_ieq_str(name, "relaxed")) {
        return DKIM_RELAXED;
    }
    require(s, slice_ieq_str(name, "simple"), "unknown canonicalisation");
    return DKIM_SIMPLE;
}

/* The tags that all three fields have. */
static enum err read_common(const struct dkim_header_field *f, struct dkim_tags *tags, struct arena *arena,
                            struct dkim_signature *s)
{
    *s = (struct dkim_signature){.result.why = "", .expires_s = UINT64_MAX};
    require(s, dkim_tags_parse(f->value, tags), "bad list of tags");
    s->b = dkim_tags_get(tags, "b", "");
    require(s, s->b.n > 0, "a tag is missing");
    read_algorithm(dkim_tags_get(tags, "a", ""), s);
    return read_names(tags, arena, s);
}

/* The tags of the two fields that cover a message. */
static void read_coverage(const struct dkim_tags *tags, const char *forms, struct dkim_signature *s)
{
    struct slice c = dkim_tags_get(tags, "c", forms);
    size_t slash = slice_find(c, '/');
    s->header_form = read_form(slice_sub(c, 0, slash), s);
    if (slash < c.n) {
        s->body_form = read_form(slice_sub(c, slash + 1, c.n), s);
    }
    s->bh = dkim_tags_get(tags, "bh", "");
    require(s, s->bh.n > 0 && dkim_tags_find(tags, "h") != NULL, "a tag is missing");
    s->covers_from = dkim_list_has(dkim_tags_get(tags, "h", ""), "from");
    s->has_length = dkim_tags_find(tags, "l") != NULL;
    s->length = read_number(tags, "l", 0, s);
    s->expires_s = read_number(tags, "x", UINT64_MAX, s);
    require(s, read_number(tags, "t", 0, s) <= s->expires_s, "expires before it was made");
    require(s, dkim_list_has(dkim_tags_get(tags, "q", "dns/txt"), "dns/txt"), "unknown way to the key");
}

/* --- whole fields --- */

static void hash_own(const struct dkim_header_field *f, const struct dkim_tags *tags, SHA256_CTX *sha,
                     struct dkim_signature *s)
{
    dkim_header_hash_own(f, dkim_tags_find(tags, "b")->value, s->header_form, sha);
    SHA256_Final(s->header_hash, sha);
}

static enum err hash_covered(const struct dkim_header_field *f, const struct dkim_tags *tags,
                             struct dkim_header *header, struct dkim_signature *s)
{
    if (dkim_signature_undecided(s)) {
        SHA256_CTX sha;
        SHA256_Init(&sha);
        TRY(dkim_header_hash_named(header, dkim_tags_get(tags, "h", ""), f, s->header_form, &sha));
        hash_own(f, tags, &sha, s);
    }
    return OK;
}

enum err dkim_signature_read(const struct dkim_header_field *f, struct dkim_header *header, struct arena *arena,
                             struct dkim_signature *out)
{
    struct dkim_tags tags;
    TRY(read_common(f, &tags, arena, out));
    require(out, slice_eq_str(dkim_tags_get(&tags, "v", ""), "1"), "unknown version");
    read_coverage(&tags, "simple", out);
    require(out, out->covers_from, "From is not signed");
    TRY(read_identity(&tags, arena, out));
    return hash_covered(f, &tags, header, out);
}

enum err dkim_signature_read_arc(const struct dkim_header_field *f, const char *forms, struct dkim_header *header,
                                 struct arena *arena, struct dkim_signature *out)
{
    struct dkim_tags tags;
    TRY(read_common(f, &tags, arena, out));
    read_coverage(&tags, forms, out);
    require(out, !dkim_list_has(dkim_tags_get(&tags, "h", ""), "arc-seal"), "a seal is signed");
    return hash_covered(f, &tags, header, out);
}

enum err dkim_signature_read_seal(const struct dkim_header_field *f, const SHA256_CTX *before, struct arena *arena,
                                  struct dkim_signature *out)
{
    struct dkim_tags tags;
    SHA256_CTX sha = *before;
    TRY(read_common(f, &tags, arena, out));
    (void)read_number(&tags, "t", 0, out);
    require(out, dkim_tags_find(&tags, "h") == NULL, "a seal names fields");
    out->header_form = DKIM_RELAXED;
    if (dkim_signature_undecided(out)) {
        hash_own(f, &tags, &sha, out);
    }
    return OK;
}
