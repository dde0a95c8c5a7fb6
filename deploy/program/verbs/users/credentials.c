#include "deploy/program/verbs/users/credentials.h"

#include <string.h>

#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"
#include "deploy/program/verbs/verb.h"
#include "proto/base/rng.h"

#define HASH_BYTES_MIN 20
#define SCHEME_BYTES_MAX 24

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

enum err verb_credentials(struct verb *v, Pb__Credentials *out)
{
    struct slice text;
    TRY(verb_secret(v, "password", &text));
    struct slice trimmed = slice_trim(text);
    enum err e = credentials_import(slice_sub(text, (size_t)(trimmed.p - text.p), text.n), NULL, &v->arena, out);
    if (e == ERR_NOMEM) {
        return e;
    }
    if (e == OK) {
        verb_warn_plain(v, "that is a password hash, or names its scheme, and was taken so");
        return OK;
    }
    if (e == ERR_LIMIT || e == ERR_INVAL || has_scheme(trimmed) || has_fields(trimmed)) {
        return verb_fail_plain(v, ERR_INVAL, "password",
                               "that looks like a password hash, but %s; it was not made the password",
                               hash_problem(e == ERR_NOTFOUND ? ERR_UNSUPPORTED : e));
    }
    return credentials_make(text, rng_system(), &v->arena, out);
}
