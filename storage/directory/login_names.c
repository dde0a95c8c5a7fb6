#include "storage/directory/login_names.h"

#include "proto/mail/login.h"

/* False: it is no login name. */
static bool login_name_key(struct key *k, const struct store *s, struct slice name)
{
    if (!login_name_valid(name)) {
        return false;
    }
    dir_key(k, s, DIRECTORY_LOGIN_NAMES);
    for (size_t i = 0; i < name.n; i++) {
        key_u8(k, ascii_lower(name.p[i]));
    }
    return true;
}

enum err dir_login_name_get(const struct store *s, struct slice name, struct slice *out_user)
{
    struct key k;
    if (!login_name_key(&k, s, name)) {
        return ERR_NOTFOUND;
    }
    return store_get(s, &k, out_user);
}

enum err dir_login_names_check(const struct store *s, const Pb__Setting *setting)
{
    const Pb__LoginNames *list = setting->login_names;
    if (list->n_names > LOGIN_NAMES_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < list->n_names; i++) {
        struct slice user = slice_str(setting->name);
        if (!login_name_valid(slice_str(list->names[i]))) {
            return ERR_INVAL;
        }
        TRY(store_optional(dir_login_name_get(s, slice_str(list->names[i]), &user)));
        if (!slice_eq_str(user, setting->name)) {
            return ERR_EXISTS;
        }
    }
    return OK;
}

enum err dir_login_names_put(const struct store *s, const Pb__Setting *setting)
{
    for (size_t i = 0; i < setting->login_names->n_names; i++) {
        struct key k;
        if (!login_name_key(&k, s, slice_str(setting->login_names->names[i]))) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(store_put(s, &k, slice_str(setting->name)));
    }
    return OK;
}

enum err dir_login_names_del(const struct store *s, const Pb__Setting *setting)
{
    for (size_t i = 0; i < setting->login_names->n_names; i++) {
        struct key k;
        struct slice user = slice_make(NULL, 0);
        if (!login_name_key(&k, s, slice_str(setting->login_names->names[i]))) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(store_optional(store_get(s, &k, &user)));
        if (slice_eq_str(user, setting->name)) {
            TRY(store_del_must(s, &k));
        }
    }
    return OK;
}
