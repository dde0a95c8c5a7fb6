/* The directory's settings (proto/schema/setting.proto): one row for each kind and name. A setting that is named after
 * a domain or a user exists only as long as that owner does. */
#pragma once

#include "proto/schema/setting.pb-c.h"
#include "storage/directory/directory.h"

#define DIR_SETTING_BYTES_MAX (64 * 1024)
#define DIR_SETTING_BUCKETS 64

/* What a name stands for. */
enum dir_setting_form {
    DIR_SETTING_CLUSTER = 1, /* "*" */
    DIR_SETTING_DOMAIN = 2,  /* one of ours */
    DIR_SETTING_USER = 4,
    DIR_SETTING_WORD = 8,    /* anything that is spelled like a domain */
    DIR_SETTING_BUCKET = 16, /* "7@domain": a bucket of what is too large for one setting of the domain */
};

struct dir_setting_kind {
    Pb__SettingKind id;
    uint8_t level; /* of the cluster, from which on there is this kind */
    unsigned forms;
    uint32_t bytes_max; /* packed */
    uint32_t count_max;
};

/* Ends with SETTING_NONE. */
extern const struct dir_setting_kind dir_setting_kinds[];
/* ERR_INVAL. */
MUST_CHECK enum err dir_setting_kind_find(Pb__SettingKind id, const struct dir_setting_kind **out);
/* Whether the kind is also listed by versions: for frontends, which watch it, or so that the oldest can be dropped. */
bool dir_setting_followed(Pb__SettingKind kind);

struct dir_setting_name {
    const struct dir_setting_kind *kind;
    char *text; /* folded, in the arena */
    enum dir_setting_form form;
    struct dir_name owner; /* of a domain's or a user's setting */
};

/* ERR_INVAL: there is no such kind, or it has no such names. */
MUST_CHECK enum err dir_setting_name_parse(struct arena *a, Pb__SettingKind kind, const char *name,
                                           struct dir_setting_name *out);
/* The name of a domain's bucket, in the arena; NULL without memory. */
char *dir_setting_bucket_name(struct arena *a, struct slice domain, uint32_t bucket);
/* ERR_NOTFOUND: the name is of a domain or user that does not exist in this spelling. */
MUST_CHECK enum err dir_setting_check_owner(const struct store *s, const struct dir_setting_name *n);
/* Whether it has the value of its kind, and no other. */
bool dir_setting_has_value(const Pb__Setting *setting);
/* The level of the cluster that its kind and its values need. setting may be NULL. */
uint8_t dir_setting_level(const Pb__Setting *setting);

/* Names are folded from here on. ERR_NOTFOUND. */
MUST_CHECK enum err dir_setting_get(const struct store *s, Pb__SettingKind kind, const char *name, struct arena *a,
                                    Pb__Setting **out);
MUST_CHECK enum err dir_setting_exists(const struct store *s, Pb__SettingKind kind, struct slice name, bool *out);
/* The first one whose name comes behind `after`, which may be empty. ERR_NOTFOUND, ERR_INVAL (too long for a name). */
MUST_CHECK enum err dir_setting_next(const struct store *s, Pb__SettingKind kind, const char *after, struct arena *a,
                                     Pb__Setting **out);
/* Of a kind that is followed, the one with the lowest version above `after`. It has kind, name and version, and no
 * value. ERR_NOTFOUND. */
MUST_CHECK enum err dir_setting_next_written(const struct store *s, Pb__SettingKind kind, uint64_t after,
                                             struct arena *a, Pb__Setting **out);
MUST_CHECK enum err dir_setting_count(const struct store *s, Pb__SettingKind kind, uint32_t *out);
/* Adds or replaces. */
MUST_CHECK enum err dir_setting_put(const struct store *s, const Pb__Setting *setting);
/* Nothing happens when there is none. */
MUST_CHECK enum err dir_setting_del(const struct store *s, Pb__SettingKind kind, struct slice name);
/* All settings of a domain, or of a user. */
MUST_CHECK enum err dir_settings_del_domain(const struct store *s, struct slice domain);
MUST_CHECK enum err dir_settings_del_user(const struct store *s, struct arena *a, const struct dir_name *user);
