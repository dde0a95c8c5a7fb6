#include "deploy/admin/account_files/reader.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"
#include "storage/directory/directory.h"

enum err import_address_fold(struct arena *a, struct slice address, const char **out)
{
    struct dir_name name;
    struct slice ascii;
    TRY(dir_name_parse_alias(a, address, &name));
    enum err e = idn_to_ascii(a, mail_address_split(address).domain, &ascii);
    if (e == OK) {
        name.domain = ascii;
    }
    TRY(import_go_on(e)); /* a domain that IDNA does not know stays as the directory folds it */
    *out = dir_name_text(a, &name);
    TRY_ALLOC(*out);
    return OK;
}

bool import_address_is_plain(struct slice address)
{
    return import_find_any(address, ",;:|<>()[]{}\"\\") == address.n;
}

/* Spaces, control characters, what a wrong encoding leaves, and characters without width. */
static bool has_unseen(struct slice text)
{
    for (; text.n > 0; text = slice_sub(text, 1, text.n)) {
        struct slice character = slice_sub(text, 0, utf8_character_bytes(text));
        bool c1 = character.n == 2 && character.p[0] == 0xc2 && character.p[1] < 0xa0;
        if (text.p[0] <= ' ' || text.p[0] == 0x7f || c1 || slice_eq_str(character, UTF8_REPLACEMENT) ||
            (character.n > 1 && import_trim(character).n == 0)) {
            return true;
        }
    }
    return false;
}

/* NULL: nothing is wrong with it. */
static const struct phrase *address_problem(const struct import_row *r, struct slice address, enum domain_syntax syntax)
{
    struct mail_address parts = mail_address_split(address);
    if (!parts.has_at) {
        return PHRASE("import.no_domain",
                      "it has no domain; use --domain to specify a domain for names that have none");
    }
    if (has_unseen(address)) {
        return PHRASE("import.space", "it has a space, or a character that cannot be seen");
    }
    if (!r->json && !import_address_is_plain(address)) {
        return PHRASE("import.separator", "it has a bracket, a quote or a separator");
    }
    if (mail_address_has_at(parts.local) || !domain_name_valid(parts.domain, syntax)) {
        return PHRASE("address.no_domain", "the part after the @ is not a valid domain name");
    }
    if (slice_eq_str(parts.local, "*")) {
        return PHRASE("import.star", "write @DOMAIN, without the *, for all addresses of a domain");
    }
    if (parts.local.n > DIR_LOCAL_BYTES_MAX || address.n > DIR_ADDRESS_BYTES_MAX) {
        return PHRASE("import.long", "it is too long");
    }
    return NULL;
}

static enum err address_complete(struct import_set *s, const struct import_row *r, struct slice text,
                                 enum domain_syntax syntax, const char **out)
{
    struct slice domain = import_or(r->cells[FIELD_DOMAIN], slice_str(s->options.domain));
    const char *whole = arena_slice_str(&s->scratch, text);
    if (whole != NULL && !mail_address_has_at(text) && domain.n > 0) {
        whole = arena_printf(&s->scratch, "%s@%.*s", whole, (int)domain.n, (const char *)domain.p);
    }
    TRY_ALLOC(whole);
    const struct phrase *problem = address_problem(r, slice_str(whole), syntax);
    if (problem != NULL) {
        return import_bad(s, r->line, CODED("import.bad_address address reason", "%s is not a valid address: %p"),
                          import_shown(s, slice_str(whole)), NESTED(problem));
    }
    *out = whole;
    return OK;
}

enum err import_address(struct import_set *s, const struct import_row *r, struct slice text, const char **out)
{
    const char *whole = NULL;
    enum domain_syntax syntax = s->options.stored ? DOMAIN_STORED : DOMAIN_HOSTED;
    TRY(address_complete(s, r, text, syntax, &whole));
    enum err e = import_address_fold(&s->scratch, slice_str(whole), out);
    if (e == OK && address_problem(r, slice_str(*out), syntax) != NULL) { /* folding can make a separator */
        e = ERR_INVAL;
    }
    if (e == ERR_INVAL) {
        return import_bad(s, r->line,
                          CODED("import.refused_address address",
                                "%s is not a valid address once its case and its Unicode form are normalized"),
                          import_shown(s, text));
    }
    return e;
}

enum err import_name(struct import_set *s, const struct import_row *r, struct slice text, const char **out)
{
    TRY(import_address(s, r, text, out));
    const struct phrase *problem = mail_address_problem(slice_str(*out), MAIL_ADDRESS_HOSTED);
    if (problem != NULL && !mail_address_is_whole_domain(*out)) {
        return import_bad(s, r->line, CODED("import.bad_address address reason", "%s is not a valid address: %p"),
                          import_shown(s, text), NESTED(problem));
    }
    return OK;
}

/* What other servers deliver to, and this one does not. NULL: it is none of them. */
static const struct phrase *target_problem(const struct import_row *r, struct slice text)
{
    bool has_domain = mail_address_has_at(text);
    if (r->json && has_domain) {
        return NULL;
    }
    if (text.p[0] == '|') {
        return PHRASE("import.target_pipe", "a pipe to a program, and delivery to programs is not supported");
    }
    if (slice_istarts_with(text, ":include:")) {
        return PHRASE("import.target_include",
                      "an :include: of another file; replace it with the addresses in that file");
    }
    if (text.p[0] == '/' || (!has_domain && slice_find(text, '/') < text.n)) {
        return PHRASE("import.target_file", "a file or a folder, but mail can be delivered only to addresses");
    }
    return NULL;
}

enum err import_target(struct import_set *s, const struct import_row *r, struct slice text, const char **out)
{
    const struct phrase *problem = target_problem(r, text);
    if (problem != NULL) {
        return import_bad(s, r->line, CODED("import.target target reason", "the target %s is %p"),
                          import_shown(s, text), NESTED(problem));
    }
    if (r->json && text.n > 2 && text.p[0] == '<' && text.p[text.n - 1] == '>') { /* as `alias add` takes it */
        text = slice_sub(text, 1, text.n - 1);
    }
    bool literal = slice_istarts_with(mail_address_split(text).domain, "[");
    return address_complete(s, r, text, literal ? DOMAIN_REMOTE : DOMAIN_HOSTED, out);
}
