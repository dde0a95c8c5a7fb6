#include "storage/directory/settings.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/tenants.h"
#include "storage/directory/login_names.h"
#include "storage/directory/referrers.h"
#include "storage/mailbox/pb.h"

#define SETTINGS_NAME_BYTES_MAX (DIR_LOCAL_BYTES_MAX + 1 + DIR_DOMAIN_BYTES_MAX)

/* --- names --- */

static enum setting_form form_of(const struct setting_kind *kind, struct slice name)
{
    if ((kind->forms & SETTING_FORM_BUCKET) != 0 && mail_address_has_at(name)) {
        return SETTING_FORM_BUCKET;
    }
    if ((kind->forms & ~(unsigned)SETTING_FORM_BUCKET) == SETTING_FORM_WORD) {
        return SETTING_FORM_WORD;
    }
    if (slice_eq_str(name, "*")) {
        return SETTING_FORM_CLUSTER;
    }
    if (mail_address_has_at(name)) {
        return SETTING_FORM_USER;
    }
    return SETTING_FORM_DOMAIN;
}

char *dir_setting_bucket_name(struct arena *a, struct slice domain, uint32_t bucket)
{
    return arena_printf(a, "%u@%.*s", bucket, (int)domain.n, (const char *)domain.p);
}

static enum err bucket_parse(struct arena *a, const char *name, struct dir_setting_name *io)
{
    uint64_t bucket;
    TRY(dir_name_parse(a, slice_str(name), &io->owner));
    if (slice_u64(io->owner.local, &bucket) != OK || bucket >= DIR_SETTING_BUCKETS) {
        return ERR_INVAL;
    }
    io->text = dir_setting_bucket_name(a, io->owner.domain, (uint32_t)bucket);
    return OK;
}

enum err dir_setting_name_parse(struct arena *a, Pb__SettingKind kind, const char *name, struct dir_setting_name *out)
{
    struct dir_setting_name n = {.kind = setting_kind_of(kind)};
    if (n.kind == NULL) {
        return ERR_INVAL;
    }
    n.form = form_of(n.kind, slice_str(name));
    if ((n.kind->forms & n.form) == 0) {
        return ERR_INVAL;
    }
    if (n.form == SETTING_FORM_USER) {
        TRY(dir_name_parse(a, slice_str(name), &n.owner));
        n.text = dir_name_text(a, &n.owner);
    } else if (n.form == SETTING_FORM_BUCKET) {
        TRY(bucket_parse(a, name, &n));
    } else {
        TRY(dir_domain_parse(a, slice_str(name), &n.owner.domain));
        n.text = arena_slice_str(a, n.owner.domain);
    }
    TRY_ALLOC(n.text);
    *out = n;
    return OK;
}

/* The name is a tenant's id without zeros in front. ERR_NOTFOUND. */
static enum err tenant_check_owner(const struct store *s, const char *name)
{
    struct dir_tenant tenant;
    uint64_t id;
    if (name[0] == '0' || slice_u64(slice_str(name), &id) != OK) {
        return ERR_NOTFOUND;
    }
    return dir_tenant_get(s, id, &tenant);
}

enum err dir_setting_check_owner(const struct store *s, const struct dir_setting_name *n)
{
    struct dir_account account;
    bool exists = true;
    const unsigned traits = n->kind->traits;
    const bool of_cluster = (traits & SETTING_ZERO_IS_CLUSTER) != 0 && strcmp(n->text, "0") == 0;
    if ((traits & SETTING_OF_TENANT) != 0 && (traits & SETTING_TENANT_UNCHECKED) == 0 && !of_cluster) {
        return tenant_check_owner(s, n->text);
    }
    if (n->kind->user.removal == SETTING_REMOVAL_TO_ALIAS) {
        TRY(dir_name_taken(s, &n->owner, &exists));
    } else if (n->form == SETTING_FORM_USER) {
        return dir_account_get(s, &n->owner, &account);
    }
    if (n->form == SETTING_FORM_DOMAIN || n->form == SETTING_FORM_BUCKET) {
        TRY(dir_domain_exists(s, n->owner.domain, &exists));
    }
    if (!exists) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* --- rows --- */

static void kind_key(struct key *k, const struct store *s, Pb__SettingKind kind)
{
    dir_key(k, s, DIRECTORY_SETTINGS);
    key_u8(k, (uint8_t)kind);
}

static void setting_key(struct key *k, const struct store *s, Pb__SettingKind kind, struct slice name)
{
    kind_key(k, s, kind);
    key_bytes(k, name.p, name.n);
    key_u8(k, 0);
}

static void settings_count_key(struct key *k, const struct store *s, Pb__SettingKind kind)
{
    kind_key(k, s, PB__SETTING_KIND__SETTING_NONE);
    key_u8(k, (uint8_t)kind);
}

/* Each setting of a watched kind has an empty row with this key. These rows follow the kind's count. */
static void written_key(struct key *k, const struct store *s, const Pb__Setting *setting)
{
    settings_count_key(k, s, setting->kind);
    key_u64(k, setting->version);
    key_bytes(k, setting->name, strlen(setting->name));
}

static enum err setting_load(const struct store *s, Pb__SettingKind kind, struct slice name, struct arena *a,
                             Pb__Setting **out)
{
    struct key k;
    ProtobufCMessage *message;
    SCOPED_BUF(packed, SIZE_MAX / 2);
    setting_key(&k, s, kind, name);
    TRY(store_get_long(s, &k, &packed));
    TRY(pb_unpack_stored(&pb__setting__descriptor, buf_slice(&packed), a, &message));
    Pb__Setting *setting = (Pb__Setting *)(void *)message;
    if (setting->kind != kind || !slice_eq_str(name, setting->name) || !setting_has_value(setting)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = setting;
    return OK;
}

enum err dir_setting_get(const struct store *s, Pb__SettingKind kind, const char *name, struct arena *a,
                         Pb__Setting **out)
{
    return setting_load(s, kind, slice_str(name), a, out);
}

enum err dir_setting_exists(const struct store *s, Pb__SettingKind kind, struct slice name, bool *out)
{
    struct key k;
    bool absent;
    setting_key(&k, s, kind, name);
    TRY(store_range_empty(s, &k, &absent));
    *out = !absent;
    return OK;
}

enum err dir_setting_next(const struct store *s, Pb__SettingKind kind, const char *after, struct arena *a,
                          Pb__Setting **out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    if (strlen(after) > SETTINGS_NAME_BYTES_MAX) {
        return ERR_INVAL;
    }
    kind_key(&k, s, kind);
    TRY(scan_open(&sc, s, &k));
    key_bytes(&k, after, strlen(after));
    key_u8(&k, 1); /* behind all pieces of that name */
    TRY(scan_seek(&sc, &k, &rest, &value));
    struct slice name = slice_sub(rest, 0, slice_find(rest, 0));
    if (name.n > SETTINGS_NAME_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return store_required(setting_load(s, kind, name, a, out));
}

enum err dir_setting_next_written(const struct store *s, Pb__SettingKind kind, uint64_t after, struct arena *a,
                                  Pb__Setting **out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    if (after == UINT64_MAX) {
        return ERR_NOTFOUND;
    }
    settings_count_key(&k, s, kind);
    TRY(scan_open(&sc, s, &k));
    key_u64(&k, after + 1);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n <= sizeof(uint64_t) || rest.n > sizeof(uint64_t) + SETTINGS_NAME_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    Pb__Setting *setting = arena_alloc(a, sizeof(*setting));
    char *name = arena_slice_str(a, slice_sub(rest, sizeof(uint64_t), rest.n));
    if (setting == NULL || name == NULL) {
        return ERR_NOMEM;
    }
    pb__setting__init(setting);
    setting->kind = kind;
    setting->name = name;
    setting->version = get_be64(rest.p);
    *out = setting;
    return OK;
}

enum err dir_setting_count(const struct store *s, Pb__SettingKind kind, uint32_t *out)
{
    struct key k;
    uint8_t v[4] = {0};
    settings_count_key(&k, s, kind);
    TRY(store_optional(store_get_row(s, &k, v, sizeof(v))));
    *out = get_le32(v);
    return OK;
}

static enum err count_put(const struct store *s, Pb__SettingKind kind, uint32_t count)
{
    struct key k;
    uint8_t v[4];
    put_le32(v, count);
    settings_count_key(&k, s, kind);
    return store_put_row(s, &k, v, sizeof(v));
}

/* Removes a stored setting from the indexes that its kind has. */
static enum err indexes_del(const struct store *s, Pb__SettingKind kind, struct slice name)
{
    struct key k;
    Pb__Setting *setting;
    const unsigned traits = setting_kind_of(kind)->traits;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if ((traits & (SETTING_WATCHED | SETTING_INDEXES_LOGINS | SETTING_INDEXES_GRANTS)) == 0) {
        return OK;
    }
    TRY(store_required(setting_load(s, kind, name, &arena, &setting)));
    if ((traits & SETTING_WATCHED) != 0) {
        written_key(&k, s, setting);
        TRY(store_del_must(s, &k));
    }
    if ((traits & SETTING_INDEXES_LOGINS) != 0) {
        TRY(dir_login_names_del(s, setting));
    }
    if ((traits & SETTING_INDEXES_GRANTS) != 0) {
        TRY(dir_referrers_del_grants(s, setting));
    }
    return OK;
}

enum err dir_setting_del(const struct store *s, Pb__SettingKind kind, struct slice name)
{
    struct key k;
    bool exists;
    uint32_t count;
    TRY(dir_setting_exists(s, kind, name, &exists));
    if (!exists) {
        return OK;
    }
    TRY(dir_setting_count(s, kind, &count));
    if (count == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(indexes_del(s, kind, name));
    setting_key(&k, s, kind, name);
    TRY(store_del_long(s, &k));
    return count_put(s, kind, count - 1);
}

enum err dir_setting_put(const struct store *s, const Pb__Setting *setting)
{
    struct key k;
    uint32_t count;
    SCOPED_BUF(packed, SIZE_MAX / 2);
    TRY(pb_pack(&setting->base, &packed));
    TRY(dir_setting_del(s, setting->kind, slice_str(setting->name))); /* it may have had more pieces */
    setting_key(&k, s, setting->kind, slice_str(setting->name));
    TRY(store_put_long(s, &k, buf_slice(&packed)));
    if (setting_kind_has(setting->kind, SETTING_WATCHED)) {
        written_key(&k, s, setting);
        TRY(store_put(s, &k, slice_str("")));
    }
    if (setting_kind_has(setting->kind, SETTING_INDEXES_LOGINS)) {
        TRY(dir_login_names_put(s, setting));
    }
    if (setting_kind_has(setting->kind, SETTING_INDEXES_GRANTS)) {
        TRY(dir_referrers_put_grants(s, setting));
    }
    TRY(dir_setting_count(s, setting->kind, &count));
    return count_put(s, setting->kind, count + 1);
}

static enum err del_owned(const struct store *s, enum setting_form form, struct slice name)
{
    SETTING_KINDS_FOREACH (k) {
        if ((k->forms & form) != 0 && form_of(k, name) == form) {
            TRY(dir_setting_del(s, k->id, name));
        }
    }
    return OK;
}

static enum err del_buckets(const struct store *s, Pb__SettingKind kind, struct slice domain)
{
    uint32_t count;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(dir_setting_count(s, kind, &count));
    for (uint32_t bucket = 0; count > 0 && bucket < DIR_SETTING_BUCKETS; bucket++) {
        const char *name = dir_setting_bucket_name(&arena, domain, bucket);
        TRY_ALLOC(name);
        TRY(dir_setting_del(s, kind, slice_str(name)));
    }
    return OK;
}

enum err dir_settings_del_tenant(const struct store *s, uint64_t tenant)
{
    char name[24];
    snprintf(name, sizeof(name), "%" PRIu64, tenant);
    SETTING_KINDS_FOREACH (k) {
        if ((k->traits & SETTING_OF_TENANT) != 0) {
            TRY(dir_setting_del(s, k->id, slice_str(name)));
        }
    }
    return OK;
}

enum err dir_settings_del_domain(const struct store *s, struct slice domain)
{
    SETTING_KINDS_FOREACH (k) {
        if ((k->forms & SETTING_FORM_BUCKET) != 0) {
            TRY(del_buckets(s, k->id, domain));
        }
    }
    return del_owned(s, SETTING_FORM_DOMAIN, domain);
}

enum err dir_settings_del_user(const struct store *s, struct arena *a, const struct dir_name *user)
{
    const char *name = dir_name_text(a, user);
    TRY_ALLOC(name);
    return del_owned(s, SETTING_FORM_USER, slice_str(name));
}
