#include "storage/directory/settings.h"

#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/mail/login.h"
#include "proto/mail/script.h"
#include "proto/message/mail_address.h"
#include "storage/directory/tenants.h"
#include "storage/directory/login_names.h"
#include "storage/directory/referrers.h"
#include "storage/mailbox/pb.h"

#define SETTINGS_NAME_BYTES_MAX (DIR_LOCAL_BYTES_MAX + 1 + DIR_DOMAIN_BYTES_MAX)
#define ONE_FOR_EACH_OWNER UINT32_MAX

/* Apply refuses by these bounds, so changing one takes a new level. */
const struct dir_setting_kind dir_setting_kinds[] = {
    {PB__SETTING_KIND__SETTING_DKIM, LEVEL_QUEUE, DIR_SETTING_DOMAIN, DIR_SETTING_BYTES_MAX, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_IDENTITIES, LEVEL_QUEUE, DIR_SETTING_USER, DIR_SETTING_BYTES_MAX, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_LIMITS, LEVEL_QUEUE, DIR_SETTING_CLUSTER | DIR_SETTING_DOMAIN | DIR_SETTING_USER, 1024,
     ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_ROUTE, LEVEL_QUEUE, DIR_SETTING_WORD, DIR_SETTING_BYTES_MAX, 1000},
    {PB__SETTING_KIND__SETTING_SRS, LEVEL_QUEUE, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_STS, LEVEL_QUEUE, DIR_SETTING_WORD, 8 * 1024, 50000},
    {PB__SETTING_KIND__SETTING_QUOTA, LEVEL_ACCOUNTS, DIR_SETTING_DOMAIN, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_NAMESPACE, LEVEL_NAMESPACES, DIR_SETTING_DOMAIN, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_ACME_DOMAIN, LEVEL_ACME, DIR_SETTING_DOMAIN, DIR_SETTING_BYTES_MAX, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_ACME_HOST, LEVEL_ACME, DIR_SETTING_WORD, 16 * 1024, 1000},
    {PB__SETTING_KIND__SETTING_ACME_ACCOUNT, LEVEL_ACME, DIR_SETTING_CLUSTER, 4 * 1024, 1},
    {PB__SETTING_KIND__SETTING_ACME_CHALLENGES, LEVEL_ACME, DIR_SETTING_CLUSTER, 32 * 1024, 1},
    {PB__SETTING_KIND__SETTING_ACME_LEASE, LEVEL_ACME, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_INCOMING, LEVEL_INCOMING, DIR_SETTING_DOMAIN, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_RECIPIENTS, LEVEL_RECIPIENTS, DIR_SETTING_DOMAIN | DIR_SETTING_BUCKET,
     DIR_SETTING_BYTES_MAX, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_SENDERS, LEVEL_RECIPIENTS, DIR_SETTING_USER, DIR_SETTING_BYTES_MAX, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_VACATION, LEVEL_VACATION, DIR_SETTING_USER, 10 * 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_REPORT_LEASE, LEVEL_REPORTS, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_HAS_SCRIPTS, LEVEL_SIEVE, DIR_SETTING_USER, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_SIEVE_GLOBAL, LEVEL_SIEVE, DIR_SETTING_CLUSTER | DIR_SETTING_DOMAIN,
     SCRIPT_GLOBALS_BYTES_MAX, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_LOGIN_URL, LEVEL_EXTERNAL_LOGINS, DIR_SETTING_DOMAIN, 32 * 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_ISSUER, LEVEL_EXTERNAL_LOGINS, DIR_SETTING_WORD, 32 * 1024, 10000},
    {PB__SETTING_KIND__SETTING_DOMAIN_ISSUER, LEVEL_EXTERNAL_LOGINS, DIR_SETTING_DOMAIN, 2048, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_BACKUP_LOCATION, LEVEL_ARCHIVE_DAMAGE, DIR_SETTING_WORD, 8 * 1024, 400},
    {PB__SETTING_KIND__SETTING_BACKUP, LEVEL_BACKUP_TIME, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_ARCHIVE, LEVEL_ARCHIVE, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_DELIMITERS, LEVEL_DELIMITERS, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_OWNERSHIP, LEVEL_OWNERSHIP, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_BRANCHES, LEVEL_OWNERSHIP, DIR_SETTING_CLUSTER, 16 * 1024, 1},
    {PB__SETTING_KIND__SETTING_COPY_MARK, LEVEL_OWNERSHIP, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_PUBLIC, LEVEL_PUBLIC, DIR_SETTING_WORD, 8 * 1024, 2},
    {PB__SETTING_KIND__SETTING_SERVICES, LEVEL_SERVICES, DIR_SETTING_CLUSTER, 1024, 1},
    {PB__SETTING_KIND__SETTING_BRAND, LEVEL_BRANDS, DIR_SETTING_WORD, DIR_SETTING_BYTES_MAX, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_TENANT_HOLD, LEVEL_TENANT_HOLD, DIR_SETTING_WORD, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_SRS_SENDER, LEVEL_SRS_SENDERS, DIR_SETTING_WORD, 1024, 500000},
    {PB__SETTING_KIND__SETTING_LOGIN_NAMES, LEVEL_LOGIN_NAMES, DIR_SETTING_USER, 2048, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_IMPORT_ID, LEVEL_PRUNE, DIR_SETTING_USER, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_LEAVER, LEVEL_LEAVER_FORWARD, DIR_SETTING_USER, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_FORMER_HOLDER, LEVEL_PRUNE, DIR_SETTING_WORD, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_TOTP, LEVEL_TOKENS, DIR_SETTING_USER, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_DISPLAY_NAME, LEVEL_DISPLAY_NAME, DIR_SETTING_USER, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_API_JOB, LEVEL_TOKENS, DIR_SETTING_WORD, 32 * 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_MASTER, LEVEL_MASTERS, DIR_SETTING_WORD, 16 * 1024, MASTERS_MAX},
    {PB__SETTING_KIND__SETTING_RECOVERY, LEVEL_RECOVERY, DIR_SETTING_USER, 4096, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_LINK_RATE, LEVEL_RECOVERY, DIR_SETTING_WORD, 1024, 500000},
    {PB__SETTING_KIND__SETTING_DOMAIN_MASTERS, LEVEL_MASTERS, DIR_SETTING_DOMAIN, 4096, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_TEAM, LEVEL_TEAMS, DIR_SETTING_USER, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_SHARING, LEVEL_SHARES, DIR_SETTING_CLUSTER | DIR_SETTING_DOMAIN, 1024,
     ONE_FOR_EACH_OWNER},
    /* A tenant's are named by its id. A domain's bucket has the order that no tenant's claims could take. */
    {PB__SETTING_KIND__SETTING_CLAIMS, LEVEL_TENANTS, DIR_SETTING_WORD | DIR_SETTING_BUCKET, 8 * 1024,
     ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_ANYONE_OWNERS, LEVEL_SHARES, DIR_SETTING_DOMAIN, DIR_SETTING_BYTES_MAX,
     ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_SOURCE, LEVEL_SOURCES, DIR_SETTING_WORD, DIR_SETTING_BYTES_MAX, 1000},
    {PB__SETTING_KIND__SETTING_DOMAIN_RENAME, LEVEL_DOMAIN_RENAME, DIR_SETTING_DOMAIN, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_ACCESS, LEVEL_ACCESS, DIR_SETTING_DOMAIN | DIR_SETTING_USER, 10 * 1024,
     ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_AUTOEXPUNGE, LEVEL_AUTOEXPUNGE,
     DIR_SETTING_CLUSTER | DIR_SETTING_DOMAIN | DIR_SETTING_USER, 8 * 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_JOURNAL, LEVEL_JOURNAL, DIR_SETTING_DOMAIN | DIR_SETTING_USER, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_JOURNAL_TARGET, LEVEL_JOURNAL, DIR_SETTING_USER, 1024, ONE_FOR_EACH_OWNER},
    {PB__SETTING_KIND__SETTING_NONE, 0, 0, 0, 0},
};

enum err dir_setting_kind_find(Pb__SettingKind id, const struct dir_setting_kind **out)
{
    for (const struct dir_setting_kind *k = dir_setting_kinds; k->id != PB__SETTING_KIND__SETTING_NONE; k++) {
        if (k->id == id) {
            *out = k;
            return OK;
        }
    }
    return ERR_INVAL;
}

bool dir_setting_followed(Pb__SettingKind kind)
{
    return kind == PB__SETTING_KIND__SETTING_ACME_DOMAIN || kind == PB__SETTING_KIND__SETTING_ACME_HOST ||
           kind == PB__SETTING_KIND__SETTING_ISSUER || kind == PB__SETTING_KIND__SETTING_API_JOB ||
           kind == PB__SETTING_KIND__SETTING_ACCESS;
}

/* --- names and values --- */

static enum dir_setting_form form_of(const struct dir_setting_kind *kind, struct slice name)
{
    if ((kind->forms & DIR_SETTING_BUCKET) != 0 && mail_address_has_at(name)) {
        return DIR_SETTING_BUCKET;
    }
    if ((kind->forms & ~(unsigned)DIR_SETTING_BUCKET) == DIR_SETTING_WORD) {
        return DIR_SETTING_WORD;
    }
    if (slice_eq_str(name, "*")) {
        return DIR_SETTING_CLUSTER;
    }
    if (mail_address_has_at(name)) {
        return DIR_SETTING_USER;
    }
    return DIR_SETTING_DOMAIN;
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
    struct dir_setting_name n = {.text = NULL};
    TRY(dir_setting_kind_find(kind, &n.kind));
    n.form = form_of(n.kind, slice_str(name));
    if ((n.kind->forms & n.form) == 0) {
        return ERR_INVAL;
    }
    if (n.form == DIR_SETTING_USER) {
        TRY(dir_name_parse(a, slice_str(name), &n.owner));
        n.text = dir_name_text(a, &n.owner);
    } else if (n.form == DIR_SETTING_BUCKET) {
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
    if (n->kind->id == PB__SETTING_KIND__SETTING_TENANT_HOLD ||
        (n->kind->id == PB__SETTING_KIND__SETTING_BRAND && strcmp(n->text, "0") != 0)) {
        return tenant_check_owner(s, n->text);
    }
    if (n->kind->id == PB__SETTING_KIND__SETTING_LEAVER) {
        TRY(dir_name_taken(s, &n->owner, &exists));
    } else if (n->form == DIR_SETTING_USER) {
        return dir_account_get(s, &n->owner, &account);
    }
    if (n->form == DIR_SETTING_DOMAIN || n->form == DIR_SETTING_BUCKET) {
        TRY(dir_domain_exists(s, n->owner.domain, &exists));
    }
    if (!exists) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* Each kind has the number of its field. */
static bool has_field(const Pb__Setting *setting, Pb__SettingKind kind)
{
    const void *value;
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(&pb__setting__descriptor, kind);
    memcpy(&value, (const char *)setting + field->offset, sizeof(value));
    return value != NULL;
}

/* Values of newer kinds do not count: older replicas store them as fields that they do not know. */
bool dir_setting_has_value(const Pb__Setting *setting)
{
    const struct dir_setting_kind *own;
    if (dir_setting_kind_find(setting->kind, &own) != OK) {
        return false;
    }
    for (const struct dir_setting_kind *k = dir_setting_kinds; k->id != PB__SETTING_KIND__SETTING_NONE; k++) {
        if (k->level <= own->level && has_field(setting, k->id) != (k == own)) {
            return false;
        }
    }
    return true;
}

static bool is_about_outgoing_spam(const Pb__Setting *setting)
{
    if (setting->route != NULL && (setting->route->kinds != 0 || setting->route->n_source_helos > 0)) {
        return true;
    }
    return setting->limits != NULL && setting->limits->each != NULL && setting->limits->each->spam_hour != NULL;
}

uint8_t dir_setting_level(const Pb__Setting *setting)
{
    uint8_t level = LEVEL_QUEUE;
    for (const struct dir_setting_kind *k = dir_setting_kinds; k->id != PB__SETTING_KIND__SETTING_NONE; k++) {
        if (setting != NULL && k->level > level && (setting->kind == k->id || has_field(setting, k->id))) {
            level = k->level;
        }
    }
    if (setting != NULL && setting->kind == PB__SETTING_KIND__SETTING_CLAIMS &&
        mail_address_has_at(slice_str(setting->name))) {
        return LEVEL_PENDING_DOMAINS;
    }
    if (setting != NULL && setting->source != NULL &&
        (setting->source->login_format[0] != '\0' || setting->source->token_url[0] != '\0')) {
        return LEVEL_SOURCE_LOGINS; /* an older frontend would send the secret as a master's password */
    }
    if (setting != NULL && setting->recovery != NULL && setting->recovery->invitation != NULL) {
        return LEVEL_INVITATIONS;
    }
    if (setting != NULL && is_about_outgoing_spam(setting)) {
        return LEVEL_OUTGOING_SPAM;
    }
    if (setting != NULL && setting->totp != NULL && setting->totp->n_recovery_codes > 0) {
        return LEVEL_SECOND_FACTOR;
    }
    if (setting != NULL && setting->route != NULL && setting->route->dkim[0] != '\0' && level < LEVEL_ROUTE_DKIM) {
        return LEVEL_ROUTE_DKIM;
    }
    return level;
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

/* An empty row for each setting of a kind that is followed. These rows lie behind the kind's count. */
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
    if (setting->kind != kind || !slice_eq_str(name, setting->name) || !dir_setting_has_value(setting)) {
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

static enum err written_del(const struct store *s, Pb__SettingKind kind, struct slice name)
{
    struct key k;
    Pb__Setting *setting;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(store_required(setting_load(s, kind, name, &arena, &setting)));
    written_key(&k, s, setting);
    return store_del_must(s, &k);
}

static enum err login_names_del(const struct store *s, struct slice user)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(store_required(setting_load(s, PB__SETTING_KIND__SETTING_LOGIN_NAMES, user, &arena, &setting)));
    return dir_login_names_del(s, setting);
}

static enum err referrers_del(const struct store *s, struct slice user)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(store_required(setting_load(s, PB__SETTING_KIND__SETTING_IDENTITIES, user, &arena, &setting)));
    return dir_referrers_del_grants(s, setting);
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
    if (dir_setting_followed(kind)) {
        TRY(written_del(s, kind, name));
    }
    if (kind == PB__SETTING_KIND__SETTING_LOGIN_NAMES) {
        TRY(login_names_del(s, name));
    }
    if (kind == PB__SETTING_KIND__SETTING_IDENTITIES) {
        TRY(referrers_del(s, name));
    }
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
    if (dir_setting_followed(setting->kind)) {
        written_key(&k, s, setting);
        TRY(store_put(s, &k, slice_str("")));
    }
    if (setting->kind == PB__SETTING_KIND__SETTING_LOGIN_NAMES) {
        TRY(dir_login_names_put(s, setting));
    }
    if (setting->kind == PB__SETTING_KIND__SETTING_IDENTITIES) {
        TRY(dir_referrers_put_grants(s, setting));
    }
    TRY(dir_setting_count(s, setting->kind, &count));
    return count_put(s, setting->kind, count + 1);
}

static enum err del_owned(const struct store *s, enum dir_setting_form form, struct slice name)
{
    for (const struct dir_setting_kind *k = dir_setting_kinds; k->id != PB__SETTING_KIND__SETTING_NONE; k++) {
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

enum err dir_settings_del_domain(const struct store *s, struct slice domain)
{
    for (const struct dir_setting_kind *k = dir_setting_kinds; k->id != PB__SETTING_KIND__SETTING_NONE; k++) {
        if ((k->forms & DIR_SETTING_BUCKET) != 0) {
            TRY(del_buckets(s, k->id, domain));
        }
    }
    return del_owned(s, DIR_SETTING_DOMAIN, domain);
}

enum err dir_settings_del_user(const struct store *s, struct arena *a, const struct dir_name *user)
{
    const char *name = dir_name_text(a, user);
    TRY_ALLOC(name);
    return del_owned(s, DIR_SETTING_USER, slice_str(name));
}
