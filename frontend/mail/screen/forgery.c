#include "frontend/mail/screen/forgery.h"

#include "frontend/backend/backend_caches.h"
#include "frontend/mail/screen/dmarc_setting.h"
#include "frontend/mail/spool/spooled_message.h"
#include "frontend/verify/lexical.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/author.h"
#include "proto/message/domain_name.h"
#include "proto/message/idn.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define ANY_AUTHOR UINT64_MAX
#define BITS_PER_DOMAIN 10 /* Each takes six bits of the domain's hash. */
#define IDN_ARENA_BYTES 8192
#define LOOKUP_ARENA_BYTES (1024 * 1024)
#define SUBDOMAINS_MAX 8 /* A sender chooses the name, and each of its labels costs a look-up. */

/* --- the filter --- */

/* A name that IDNA refuses is taken as it is spelled. */
static uint64_t bits_of_domain(const char *domain)
{
    SCOPED_ARENA(arena, IDN_ARENA_BYTES);
    struct slice name;
    uint64_t bits = 0;
    if (idn_to_ascii(&arena, slice_str(domain), &name) != OK) {
        name = slice_str(domain);
    }
    if (name.n > 0 && name.p[name.n - 1] == '.') {
        name.n--;
    }
    name = domain_name_registered(name);
    uint64_t hash = hash_stable(name.p, name.n);
    for (unsigned i = 0; i < BITS_PER_DOMAIN; i++, hash /= 64) {
        bits |= UINT64_C(1) << (hash % 64);
    }
    return bits;
}

bool forgery_is_aligned(uint64_t unproven_authors, const char *domain)
{
    return unproven_authors != 0 && domain[0] != '\0' && (bits_of_domain(domain) & ~unproven_authors) == 0;
}

/* A receiver might find any domain in fields that cannot be read with certainty. */
static uint64_t bits_of_fields(struct slice from, uint64_t proven)
{
    struct msg_authors authors = {.fields = from};
    uint64_t bits = 0;
    enum err e;
    while (bits != ANY_AUTHOR && (e = msg_authors_next(&authors)) != ERR_NOTFOUND) {
        if (e != OK) {
            return ANY_AUTHOR;
        }
        if (!forgery_is_aligned(proven, mail_address_domain(authors.address))) {
            bits |= bits_of_domain(mail_address_domain(authors.address));
        }
    }
    return bits;
}

uint64_t forgery_authors_of_user(struct slice from, const char *user, const char *signing_domain)
{
    uint64_t proven = bits_of_domain(mail_address_domain(user));
    if (signing_domain != NULL) {
        proven |= bits_of_domain(signing_domain);
    }
    return bits_of_fields(from, proven);
}

/* --- hosted domains --- */

/* A pending domain counts only if `pending` is set. ERR_NOTFOUND: the domain is not hosted. */
static enum err check_hosted(struct backend *b, const char *domain, bool pending)
{
    const Pb__ReadResolveResult *r;
    SCOPED_ARENA(arena, LOOKUP_ARENA_BYTES);
    const char *address = arena_printf(&arena, "postmaster@%s", domain);
    TRY_ALLOC(address);
    const enum err e = backend_resolve(b, slice_str(address), &arena, &r);
    if (e == ERR_INVAL) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL || (r->pending && !pending)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* Tries the registered domain, and then each longer name up to the domain itself. Fails as check_hosted does. */
static enum err find_hosted_domain(struct backend *b, const char *domain, bool pending, const char **out)
{
    const char *at = domain + strlen(domain) - domain_name_registered(slice_str(domain)).n;
    enum err e = check_hosted(b, at, pending);
    for (unsigned n = 0; e == ERR_NOTFOUND && at > domain && n < SUBDOMAINS_MAX; n++) {
        do {
            at--;
        } while (at > domain && at[-1] != '.');
        e = check_hosted(b, at, pending);
    }
    TRY(e);
    *out = at;
    return OK;
}

enum err forgery_domain_is_hosted(struct backend *b, const char *domain, bool *out)
{
    const char *hosted;
    const enum err e = find_hosted_domain(b, domain, true, &hosted);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    *out = e == OK;
    return OK;
}

enum err forgery_find_host_domain(struct backend *b, uint64_t unproven_authors, const char *hostname, const char **out)
{
    if (strchr(hostname, '.') == NULL || forgery_is_aligned(unproven_authors, hostname)) {
        return ERR_NOTFOUND;
    }
    const enum err e = find_hosted_domain(b, hostname, false, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    *out = hostname;
    return OK;
}

/* --- mail from other servers --- */

static bool passes_for(enum verdict verdict, const char *identity, const char *author)
{
    return verdict == VERDICT_PASS && (lexical_is_within(identity, author) || lexical_is_within(author, identity));
}

static bool has_aligned_pass(const struct verdicts *v, const char *author)
{
    bool passes = passes_for(v->spf.verdict, v->spf.domain, author);
    for (uint32_t i = 0; i < v->dkim.n && !passes; i++) {
        passes = passes_for(v->dkim.list[i].verdict, v->dkim.list[i].domain, author);
    }
    return passes;
}

/* For a domain whose DMARC record is missing or unknown. */
static enum err add_if_unproven(struct backend *b, const struct verdicts *v, const char *author,
                                struct forgery_authors *io)
{
    bool hosted;
    if (has_aligned_pass(v, author)) {
        return OK;
    }
    TRY(forgery_domain_is_hosted(b, author, &hosted));
    if (hosted) {
        io->unproven |= bits_of_domain(author);
    } else {
        io->foreign |= bits_of_domain(author);
    }
    return OK;
}

/* Whether the From fields have no encoded word, and no "@" beside those of their addresses. */
static bool has_only_plain_addresses(struct slice from)
{
    struct msg_authors authors = {.fields = from};
    for (size_t i = 0; i < from.n; i++) {
        if (slice_istarts_with(slice_sub(from, i, from.n), "=?") ||
            (from.p[i] == '@' && msg_authors_next(&authors) != OK)) {
            return false;
        }
    }
    return true;
}

/* A lenient program may take a line that is no field for From. */
static bool has_address_outside_fields(struct slice header)
{
    struct slice name, value, line;
    while (msg_header_next(&header, &name, &value, &line)) {
        if ((name.n == 0 || !utf8_is_ascii(name)) && mail_address_has_at(line)) {
            return true;
        }
    }
    return false;
}

/* Lists the domains in From if no program can find any other there. */
static uint64_t bits_of_ambiguous(struct slice header)
{
    const struct slice name = slice_str("From");
    SCOPED_BUF(from, 2 * SPOOLED_HEADER_BYTES_MAX);
    if (!dmarc_may_name_author(header)) {
        return 0;
    }
    if (slice_find(header, '\0') < header.n || has_address_outside_fields(header) ||
        msg_headers_select(header, &name, 1, false, &from) != OK || !has_only_plain_addresses(buf_slice(&from))) {
        return ANY_AUTHOR;
    }
    const uint64_t bits = bits_of_fields(buf_slice(&from), 0);
    return bits == 0 ? ANY_AUTHOR : bits;
}

enum err forgery_authors_of_incoming(struct backend *b, const struct verdicts *v, struct slice header,
                                     struct forgery_authors *out)
{
    const struct dmarc_result *d = &v->dmarc;
    struct forgery_authors found = {.unproven = 0};
    if (d->ambiguous || (d->verdict == VERDICT_TEMPERROR && d->domain[0] == '\0')) {
        *out = (struct forgery_authors){.unproven = bits_of_ambiguous(header)};
        return OK;
    }
    if (d->verdict == VERDICT_FAIL || (d->verdict == VERDICT_TEMPERROR && d->record.domain[0] != '\0')) {
        found.unproven = bits_of_domain(d->domain);
    } else if (d->verdict != VERDICT_PASS && d->domain[0] != '\0') {
        TRY(add_if_unproven(b, v, d->domain, &found));
    }
    for (uint32_t i = 0; i < d->others.n; i++) {
        TRY(add_if_unproven(b, v, d->others.list[i], &found));
    }
    *out = found;
    return OK;
}
