/* The directory's settings (proto/schema/setting.proto): one row for each kind and name. A setting that is named after
 * a domain or a user exists only as long as that owner does. */
#pragma once

#include "proto/settings/setting_kind.h"
#include "storage/directory/directory.h"

#define DIR_SETTING_BUCKETS 64

struct dir_setting_name {
    const struct setting_kind *kind;
    char *text; /* folded, in the arena */
    enum setting_form form;
    struct dir_name owner; /* of a domain's or a user's setting */
};

/* ERR_INVAL: there is no such kind, or it has no such names. */
MUST_CHECK enum err dir_setting_name_parse(struct arena *a, Pb__SettingKind kind, const char *name,
                                           struct dir_setting_name *out);
/* The name of a domain's bucket, in the arena; NULL without memory. */
char *dir_setting_bucket_name(struct arena *a, struct slice domain, uint32_t bucket);
/* ERR_NOTFOUND: the name is of a domain or user that does not exist in this spelling. */
MUST_CHECK enum err dir_setting_check_owner(const struct store *s, const struct dir_setting_name *n);

/* Names are folded from here on. ERR_NOTFOUND. */
MUST_CHECK enum err dir_setting_get(const struct store *s, Pb__SettingKind kind, const char *name, struct arena *a,
                                    Pb__Setting **out);
MUST_CHECK enum err dir_setting_exists(const struct store *s, Pb__SettingKind kind, struct slice name, bool *out);
/* The first one whose name comes behind `after`, which may be empty. ERR_NOTFOUND, ERR_INVAL (too long for a name). */
MUST_CHECK enum err dir_setting_next(const struct store *s, Pb__SettingKind kind, const char *after, struct arena *a,
                                     Pb__Setting **out);
/* Finds the setting of a watched kind with the lowest version above `after`. The result has a kind, a name and a
 * version, but no value. ERR_NOTFOUND. */
MUST_CHECK enum err dir_setting_next_written(const struct store *s, Pb__SettingKind kind, uint64_t after,
                                             struct arena *a, Pb__Setting **out);
MUST_CHECK enum err dir_setting_count(const struct store *s, Pb__SettingKind kind, uint32_t *out);
/* Adds or replaces. */
MUST_CHECK enum err dir_setting_put(const struct store *s, const Pb__Setting *setting);
/* Nothing happens when there is none. */
MUST_CHECK enum err dir_setting_del(const struct store *s, Pb__SettingKind kind, struct slice name);
/* These functions delete all settings of a tenant, of a domain, or of a user. */
MUST_CHECK enum err dir_settings_del_tenant(const struct store *s, uint64_t tenant);
MUST_CHECK enum err dir_settings_del_domain(const struct store *s, struct slice domain);
MUST_CHECK enum err dir_settings_del_user(const struct store *s, struct arena *a, const struct dir_name *user);
