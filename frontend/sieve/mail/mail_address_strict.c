/* Addresses that must be right: those of scripts, and the paths of the envelope. */
#include "frontend/sieve/mail/mail_address.h"

#include "proto/base/scope.h"
#include "proto/message/lex.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

/* Skips white space and comments, and takes the octet if it comes then. */
static bool strict_take(struct msg_lex *l, uint8_t c)
{
    struct msg_lex probe = *l;
    msg_lex_skip_cfws(&probe);
    if (probe.p == probe.end || *probe.p != c) {
        return false;
    }
    l->p = probe.p + 1;
    return true;
}

static struct slice strict_atoms(struct msg_lex *l)
{
    const uint8_t *from = l->p;
    while (l->p < l->end && mail_local_octet_is_plain(*l->p)) {
        l->p++;
    }
    return slice_make(from, (size_t)(l->p - from));
}

/* Adds a quoted string, or atoms with their dots. A quoted string without an end takes all that is left, so what must
 * follow it is missed. False: there is neither. */
static bool strict_word(struct msg_lex *l, struct msg_text *out)
{
    msg_lex_skip_cfws(l);
    if (l->p < l->end && *l->p == '"') {
        msg_lex_quoted(l, out);
        return true;
    }
    struct slice atoms = strict_atoms(l);
    for (size_t i = 0; i < atoms.n; i++) {
        msg_text_add(out, atoms.p[i]);
    }
    return atoms.n > 0;
}

/* domain = dot-atom / "[" *dtext "]" */
static struct slice strict_domain(struct msg_lex *l)
{
    msg_lex_skip_cfws(l);
    struct slice rest = slice_make(l->p, (size_t)(l->end - l->p));
    if (!slice_istarts_with(rest, "[")) {
        return strict_atoms(l);
    }
    struct slice literal = slice_sub(rest, 0, slice_find(rest, ']') + 1);
    l->p += literal.n;
    return literal;
}

static bool strict_at_end(struct msg_lex *l)
{
    msg_lex_skip_cfws(l);
    return l->p == l->end;
}

static enum err strict_text_new(struct arena *arena, size_t bytes, struct msg_text *out)
{
    *out = (struct msg_text){.b = arena_alloc(arena, bytes), .cap = bytes};
    TRY_ALLOC(out->b);
    return OK;
}

static enum err strict_spell(struct slice local, struct slice domain, struct arena *arena, const char **out)
{
    SCOPED_BUF(all, SIZE_MAX / 4);
    TRY(mail_address_write(local, domain, MAIL_QUOTE_KEEP_DOTS, &all));
    *out = arena_slice_str(arena, buf_slice(&all));
    TRY_ALLOC(*out);
    return OK;
}

enum err sieve_mail_path_parse(struct slice path, struct arena *arena, struct sieve_mail_address *out)
{
    struct msg_lex l = msg_lex_make(path);
    struct msg_text local;
    TRY(strict_text_new(arena, path.n, &local));
    bool has_local = strict_word(&l, &local);
    if (l.p == l.end) {
        *out = (struct sieve_mail_address){.all = path};
        return OK;
    }
    if (!has_local || !strict_take(&l, '@')) {
        return ERR_INVAL;
    }
    struct slice domain = strict_domain(&l);
    if (domain.n == 0 || l.p != l.end) {
        return ERR_INVAL;
    }
    const char *all;
    TRY(strict_spell(msg_text_slice(&local), domain, arena, &all));
    *out = (struct sieve_mail_address){slice_str(all), msg_text_slice(&local), domain, true};
    return OK;
}

/* --- addresses of scripts --- */

static bool is_printable_text(struct slice text)
{
    enum utf8_stop stop;
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] < ' ' || text.p[i] == 0x7f) {
            return false;
        }
    }
    return utf8_valid_bytes(text, &stop) == text.n;
}

/* Reads [phrase] "<". False: the text does not begin so. */
static bool strict_phrase(struct msg_lex *l, struct msg_text *out)
{
    while (!strict_take(l, '<')) {
        if (out->n > 0) {
            msg_text_add(out, ' ');
        }
        if (!strict_word(l, out)) {
            return false;
        }
    }
    return true;
}

static enum err strict_addr_spec(struct msg_lex *l, struct msg_text *local, struct slice *out_domain)
{
    if (!strict_word(l, local) || !strict_take(l, '@')) {
        return ERR_INVAL;
    }
    *out_domain = strict_domain(l);
    if (local->n == 0 || local->cut || !is_printable_text(msg_text_slice(local)) ||
        !domain_name_valid(*out_domain, DOMAIN_SMTP_OR_LITERAL)) {
        return ERR_INVAL;
    }
    return OK;
}

enum err sieve_given_address_parse(struct slice text, struct arena *arena, struct sieve_given_address *out)
{
    uint8_t memory[MAIL_LOCAL_BYTES_MAX];
    struct msg_text local = {.b = memory, .cap = sizeof(memory)};
    struct msg_text name;
    struct slice domain;
    struct msg_lex l = msg_lex_make(text);
    TRY(strict_text_new(arena, 2 * text.n, &name));
    bool has_angle = strict_phrase(&l, &name);
    if (!has_angle) {
        l = msg_lex_make(text);
        msg_text_clear(&name);
    }
    TRY(strict_addr_spec(&l, &local, &domain));
    if ((has_angle && !strict_take(&l, '>')) || !strict_at_end(&l) || !is_printable_text(msg_text_slice(&name))) {
        return ERR_INVAL;
    }
    const char *address;
    TRY(strict_spell(msg_text_slice(&local), domain, arena, &address));
    *out = (struct sieve_given_address){.address = address, .name = msg_text_slice(&name)};
    return OK;
}
