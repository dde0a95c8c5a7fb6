#include "deploy/admin/verbs/users/credentials.h"

#include <string.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/users/weak_password.h"
#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_digest.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define HASH_BYTES_MIN 20
#define SCHEME_BYTES_MAX 24
#define BCRYPT_PASSWORD_BYTES 72

/* "{SSHA}...": a hash as other servers write it. */
static bool has_scheme(struct slice text)
{
    size_t end = slice_find(text, '}');
    if (text.n == 0 || text.p[0] != '{' || end < 3 || end > SCHEME_BYTES_MAX || end + 1 >= text.n) {
        return false;
    }
    for (size_t i = 1; i < end; i++) {
        bool good = (text.p[i] >= 'A' && text.p[i] <= 'Z') || (text.p[i] >= '0' && text.p[i] <= '9') ||
                    strchr("-_./", text.p[i]) != NULL;
        if (!good) {
            return false;
        }
    }
    return true;
}

/* "$apr1$salt$..." */
static bool has_fields(struct slice text)
{
    size_t dollars = 0;
    for (size_t i = 0; i < text.n; i++) {
        bool letter = (text.p[i] | 0x20) >= 'a' && (text.p[i] | 0x20) <= 'z';
        if (!letter && memchr("0123456789./$=,+-", text.p[i], 17) == NULL) {
            return false;
        }
        dollars += text.p[i] == '$';
    }
    return text.n >= HASH_BYTES_MIN && text.p[0] == '$' && dollars >= 3;
}

static void parsed_wipe(struct password_hash *h)
{
    explicit_bzero(h, sizeof(*h));
}

/* A clear password may end in a space. */
static struct slice without_leading_space(struct slice text)
{
    return slice_sub(text, (size_t)(slice_trim(text).p - text.p), text.n);
}

/* e: what hash_parse has said of it. */
static bool looks_like_hash(struct slice text, enum err e)
{
    return e == OK || e == ERR_LIMIT || e == ERR_INVAL || has_scheme(slice_trim(text)) || has_fields(slice_trim(text));
}

static enum err password_of_hash(struct verb *v, const struct password_hash *h, struct verb_password *out)
{
    SCOPED_BUF(formatted, 2 * HASH_TEXT_BYTES_MAX);
    struct slice text = slice_make(h->text, h->text_n);
    if (h->kind != HASH_CLEAR) {
        TRY(hash_format(h, &formatted));
        text = buf_slice(&formatted);
    }
    const char *copy = arena_slice_str(&v->arena, text);
    TRY_ALLOC(copy);
    *out = (struct verb_password){slice_make(copy, text.n), h->kind != HASH_CLEAR, hash_is_unsalted(h)};
    return OK;
}

/* A session is the console's, and a stranger has followed a link to one of its pages. */
static bool caller_is_person(const struct verb *v)
{
    const Pb__Token *token = verb_bearer_token(v);
    return verb_principal(v)->role == ROLE_ANYONE || (token != NULL && token->kind == PB__TOKEN_KIND__TOKEN_SESSION);
}

/* A person can choose another password. A program may be passing on one that is in use. address may be NULL. */
static enum err strength_check(struct verb *v, const char *param, const char *address, const struct verb_password *p)
{
    if (p->is_hash || !password_is_weak(p->text, slice_str(address != NULL ? address : ""))) {
        return OK;
    }
    if (password_is_short(p->text) && (verb_is_scoped(v) || caller_is_person(v))) {
        verb_code(v, "weak_password");
        return verb_fail(v, ERR_INVAL, param,
                         CODED("password.short least", "a password must have at least %d characters"),
                         PASSWORD_CHARACTERS_MIN);
    }
    if (caller_is_person(v)) {
        verb_code(v, "common_password");
        return verb_fail(v, ERR_INVAL, param,
                         CODED("common_password", "the password is easy to guess; use several unrelated words"));
    }
    verb_warn(v, CODED("password.guessable", "the password is easy to guess"));
    return OK;
}

enum err verb_credentials(struct verb *v, Pb__Credentials *out)
{
    return verb_credentials_replace(v, NULL, out);
}

enum err verb_credentials_replace(struct verb *v, const Pb__Credentials *has, Pb__Credentials *out)
{
    bool is_set = false;
    SCOPED(parsed_wipe) struct password_hash h = {.scheme = NULL};
    struct verb_password p = {.is_hash = false};
    TRY(verb_secret(v, "password", &p.text));
    enum err e = hash_parse(without_leading_space(p.text), NULL, &h);
    if (e == OK) {
        TRY(password_of_hash(v, &h, &p));
    } else if (looks_like_hash(p.text, e)) {
        return verb_fail_plain(v, ERR_INVAL, "password",
                               CODED("password.bad_hash_input reason",
                                     "the input looks like a password hash, but %p; the password was not set"),
                               NESTED(hash_problem(e == ERR_NOTFOUND ? ERR_UNSUPPORTED : e)));
    }
    if (has != NULL) {
        TRY(verb_password_is_set(&p, has, &is_set));
    }
    if (is_set) {
        *out = *has;
        return OK;
    }
    if (e == OK) {
        verb_warn_plain(
            v, CODED("password.taken_as_hash",
                     "the input is a password hash or begins with a scheme name, so it was imported as a hash"));
    }
    TRY(strength_check(v, "password", verb_subject(v), &p));
    return verb_password_make(v, &p, out);
}

enum err verb_password_take(struct verb *v, const char *param, struct verb_password *out)
{
    return verb_password_take_for(v, param, verb_subject(v), out);
}

enum err verb_password_take_for(struct verb *v, const char *param, const char *address, struct verb_password *out)
{
    SCOPED(parsed_wipe) struct password_hash h = {.scheme = NULL};
    struct slice text;
    TRY(verb_secret(v, param, &text));
    if (text.n == 0 || text.n > HASH_CLEAR_BYTES_MAX || slice_find(text, '\0') < text.n ||
        slice_find(text, '\r') < text.n || slice_find(text, '\n') < text.n) {
        return verb_fail(v, ERR_INVAL, param,
                         CODED("password.line most", "a password must be one line of 1 to %d bytes"),
                         HASH_CLEAR_BYTES_MAX);
    }
    if (looks_like_hash(text, hash_parse(without_leading_space(text), NULL, &h))) {
        return verb_fail(
            v, ERR_INVAL, param,
            CODED("password.hash", "the input looks like a password hash, so it was not accepted as the password"));
    }
    *out = (struct verb_password){.text = text};
    return strength_check(v, param, address, out);
}

enum err verb_hash_take(struct verb *v, const char *param, const char *scheme, struct verb_password *out)
{
    SCOPED(parsed_wipe) struct password_hash h = {.scheme = NULL};
    const char *hint = "";
    struct slice text;
    TRY(verb_secret(v, param, &text));
    enum err e = hash_parse(without_leading_space(text), scheme, &h);
    if (e == OK && h.costly && verb_is_scoped(v)) {
        e = ERR_LIMIT;
    }
    if (e == OK) {
        TRY(password_of_hash(v, &h, out));
        return strength_check(v, param, verb_subject(v), out);
    }
    if (e == ERR_NOTFOUND && verb_param_find(v->def, "scheme") != NULL) {
        hint = "; write {SCHEME} before it, or use --scheme";
    }
    return verb_fail_on(v, ERR_INVAL, param, verb_subject(v), CODED("password.bad_hash reason _", "the hash %p%s"),
                        NESTED(hash_problem(e)), hint);
}

/* DES and bcrypt read only the beginning of a password, so they would take a new one for the old one. */
static bool hash_reads_all(const Pb__Credentials *has, struct slice password)
{
    const char *scheme = credentials_scheme_of(has).name;
    return strcmp(scheme, "DES-CRYPT") != 0 && (strcmp(scheme, "BLF-CRYPT") != 0 || password.n < BCRYPT_PASSWORD_BYTES);
}

enum err verb_password_is_set(const struct verb_password *p, const Pb__Credentials *has, bool *out)
{
    SCOPED_BUF(stored, 2 * HASH_TEXT_BYTES_MAX);
    if (p->is_hash) {
        TRY(credentials_export(has, &stored));
        *out = slice_eq(buf_slice(&stored), p->text) ||
               credentials_digest_compare(has->imported, &(struct digest_key){.id = 0}, p->text) == DIGEST_SAME;
        return OK;
    }
    const enum err e = credentials_verify(has, p->text);
    if (e != ERR_AUTH) {
        TRY(e);
    }
    *out = e == OK && hash_reads_all(has, p->text);
    return OK;
}

enum err verb_password_make(struct verb *v, const struct verb_password *p, Pb__Credentials *out)
{
    struct digest_key key = {.id = 0};
    if (!p->is_hash) {
        return credentials_make(p->text, rng_system(), &v->arena, out);
    }
    TRY(credentials_import(p->text, NULL, &v->arena, out));
    enum err e = verb_require(v, FEATURE_IMPORT_DIGEST);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    if (p->unsalted) {
        key.id = DIGEST_KEY_STRETCHED;
    }
    return credentials_digest_make(&key, p->text, rng_system(), &v->arena, &out->imported);
}

bool verb_password_is_external(const Pb__ResolvedTarget *user, const Pb__Credentials *has)
{
    return user->has_login_url && strcmp(credentials_scheme_of(has).name, "none") == 0;
}
