/* The rows of login names are exactly those that the users' settings call for. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/directory/login_names.h"
#include "storage/directory/settings.h"

/* ERR_NOTFOUND, ERR_CORRUPT: the user's setting does not have the name. */
static enum err login_name_verify(const struct store *s, struct slice name, struct slice user)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (user.n > DIR_LOCAL_BYTES_MAX + 1 + DIR_DOMAIN_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const char *address = arena_slice_str(&arena, user);
    TRY_ALLOC(address);
    TRY(dir_setting_get(s, PB__SETTING_KIND__SETTING_LOGIN_NAMES, address, &arena, &setting));
    for (size_t i = 0; i < setting->login_names->n_names; i++) {
        if (slice_ieq_str(name, setting->login_names->names[i])) {
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

static enum err login_name_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    bool found;
    TRY(check_found(login_name_verify(&r->store, rest, value), &found));
    if (!found) {
        check_problem_row(r, prefix, rest, "the index of login names has a name that the indexed user does not have");
    }
    return OK;
}

enum err check_login_names_of(const struct store *s, const Pb__Setting *setting)
{
    for (size_t i = 0; i < setting->login_names->n_names; i++) {
        struct slice user;
        TRY(store_required(dir_login_name_get(s, slice_str(setting->login_names->names[i]), &user)));
        if (!slice_eq_str(user, setting->name)) {
            return ERR_HERE(ERR_CORRUPT);
        }
    }
    return OK;
}

enum err check_login_names(struct check_run *r)
{
    struct key prefix;
    dir_key(&prefix, &r->store, DIRECTORY_LOGIN_NAMES);
    return check_walk(r, &prefix, r, login_name_row);
}
