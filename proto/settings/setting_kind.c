#include "proto/settings/setting_kind.h"

#include <string.h>

#include "proto/base/minmax.h"
#include "proto/cluster/level.h"
#include "proto/mail/access_rules.h"
#include "proto/mail/login.h"
#include "proto/message/mail_address.h"
#include "proto/settings/provider_rules.h"
#include "proto/mail/public.h"
#include "proto/mail/script.h"

/* --- the functions that rows name --- */

static int64_t sts_expiry_s(const Pb__Setting *setting)
{
    return setting->sts->expires_s;
}

static int64_t srs_sender_expiry_s(const Pb__Setting *setting)
{
    return setting->srs_sender->expires_s;
}

static int64_t link_rate_expiry_s(const Pb__Setting *setting)
{
    return setting->link_rate->until_s;
}

static int64_t alias_mark_expiry_s(const Pb__Setting *setting)
{
    return setting->alias_mark->expires_s;
}

static int64_t api_job_expiry_s(const Pb__Setting *setting)
{
    return setting->api_job->expires_s;
}

static uint8_t access_level(const Pb__Setting *setting)
{
    const bool has_exceptions = access_rule_of(setting->access, ACCESS_PROVIDER)->inherited_protocols != 0 ||
                                access_rule_of(setting->access, ACCESS_CUSTOMER)->inherited_protocols != 0;
    if (has_exceptions) {
        return LEVEL_PROTOCOL_EXCEPTIONS;
    }
    return LEVEL_FIRST;
}

static uint8_t claims_level(const Pb__Setting *setting)
{
    if (mail_address_has_at(slice_str(setting->name))) {
        return LEVEL_PENDING_DOMAINS;
    }
    return LEVEL_FIRST;
}

/* An older frontend would send an OAuth client's secret as a master's password. */
static uint8_t source_level(const Pb__Setting *setting)
{
    const Pb__Source *s = setting->source;
    if (s != NULL && (s->login_format[0] != '\0' || s->token_url[0] != '\0')) {
        return LEVEL_SOURCE_LOGINS;
    }
    return LEVEL_FIRST;
}

static uint8_t recovery_level(const Pb__Setting *setting)
{
    if (setting->recovery != NULL && setting->recovery->invitation != NULL) {
        return LEVEL_INVITATIONS;
    }
    return LEVEL_FIRST;
}

static uint8_t route_level(const Pb__Setting *setting)
{
    const Pb__Route *r = setting->route;
    if (r != NULL && (r->kinds != 0 || r->n_source_helos > 0)) {
        return LEVEL_OUTGOING_SPAM;
    }
    if (r != NULL && r->dkim[0] != '\0') {
        return LEVEL_ROUTE_DKIM;
    }
    return LEVEL_FIRST;
}

static uint8_t limits_level(const Pb__Setting *setting)
{
    const Pb__SendLimits *l = setting->limits;
    if (l != NULL && l->each != NULL && l->each->spam_hour != NULL) {
        return LEVEL_OUTGOING_SPAM;
    }
    return LEVEL_FIRST;
}

static uint8_t totp_level(const Pb__Setting *setting)
{
    if (setting->totp != NULL && setting->totp->n_recovery_codes > 0) {
        return LEVEL_SECOND_FACTOR;
    }
    return LEVEL_FIRST;
}

/* --- the table --- */

/* A kind without a row, and a row that gives one decision in place of another, fail every build. */
#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wswitch"
#pragma GCC diagnostic error "-Woverride-init"

#define KIB 1024
#define UNLIMITED UINT32_MAX
#define CLUSTER SETTING_FORM_CLUSTER
#define WORD SETTING_FORM_WORD
#define BUCKET SETTING_FORM_BUCKET
#define OWNERS_ONLY 0

#define FRONTEND(read, write) .frontend = {SETTING_READ_##read, SETTING_WRITE_##write}
#define MX(read, write) .mx = {SETTING_READ_##read, SETTING_WRITE_##write}
#define RELAY(read, write) .relay = {SETTING_READ_##read, SETTING_WRITE_##write}
#define EDITOR(who) .editor = SETTING_EDITOR_##who
#define APPLY(how) .apply = SETTING_APPLY_##how
#define BINDS(function, code) .is_evaded = function, .evasion_code = code
#define BINDS_NOBODY .is_evaded = NULL

#define USER_FORM_NO_USERS 0
#define USER_RULES_NO_USERS 0
#define USER_FORM_USERS(...) SETTING_FORM_USER
#define USER_RULES_USERS(on_rename, on_new_tenant, on_removal, on_restore, on_new_holder)                              \
    SETTING_##on_rename, SETTING_##on_new_tenant, SETTING_##on_removal, SETTING_##on_restore, SETTING_##on_new_holder
#define DOMAIN_FORM_NO_DOMAINS 0
#define DOMAIN_RULES_NO_DOMAINS 0
#define DOMAIN_FORM_DOMAINS(...) SETTING_FORM_DOMAIN
#define DOMAIN_RULES_DOMAINS(on_rename, on_merge, on_new_tenant)                                                       \
    SETTING_##on_rename, SETTING_##on_merge, SETTING_##on_new_tenant

#pragma GCC diagnostic error "-Wenum-conversion"

#define SETTING(kind, words, first_level, names, bytes, count, of_frontend, of_mx, of_relay, who, in_apply, binds,     \
                users, domains, ...)                                                                                   \
    {.id = PB__SETTING_KIND__SETTING_##kind,                                                                           \
     .title = words,                                                                                                   \
     .level = first_level,                                                                                             \
     .forms = (names) | USER_FORM_##users | DOMAIN_FORM_##domains,                                                     \
     .bytes_max = bytes,                                                                                               \
     .count_max = count,                                                                                               \
     .user = {USER_RULES_##users},                                                                                     \
     .domain = {DOMAIN_RULES_##domains},                                                                               \
     of_frontend,                                                                                                      \
     of_mx,                                                                                                            \
     of_relay,                                                                                                         \
     who,                                                                                                              \
     in_apply,                                                                                                         \
     binds,                                                                                                            \
     __VA_ARGS__},
const struct setting_kind setting_kinds[] = {
#include "proto/settings/setting_kinds.def"
};
#undef SETTING

enum setting_row {
#define SETTING(kind, ...) SETTING_ROW_##kind,
#include "proto/settings/setting_kinds.def"
#undef SETTING
    SETTING_ROWS
};

static_assert(SETTING_ROWS <= SETTING_KINDS_MAX);
const size_t setting_kinds_count = SETTING_ROWS;

const struct setting_kind *setting_kind_of(Pb__SettingKind id)
{
    switch (id) {
#define SETTING(kind, ...)                                                                                             \
    case PB__SETTING_KIND__SETTING_##kind:                                                                             \
        return &setting_kinds[SETTING_ROW_##kind];
#include "proto/settings/setting_kinds.def"
#undef SETTING
    case PB__SETTING_KIND__SETTING_NONE:
    case _PB__SETTING_KIND_IS_INT_SIZE:
        break;
    }
    return NULL;
}

#pragma GCC diagnostic pop

bool setting_kind_has(Pb__SettingKind id, enum setting_trait trait)
{
    const struct setting_kind *kind = setting_kind_of(id);
    return kind != NULL && (kind->traits & trait) != 0;
}

bool setting_ends_with_tenant(enum setting_on_new_tenant decision, uint64_t former_tenant)
{
    return decision == SETTING_TENANT_ENDS || (decision == SETTING_TENANT_ENDS_UNLESS_FIRST && former_tenant != 0);
}

/* --- values --- */

/* Each kind has the number of its field. */
static bool setting_has_field(const Pb__Setting *setting, Pb__SettingKind kind)
{
    const void *value;
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(&pb__setting__descriptor, kind);
    memcpy(&value, (const char *)setting + field->offset, sizeof(value));
    return value != NULL;
}

/* Values of newer kinds do not count, because older replicas store them as fields that they do not know. */
bool setting_has_value(const Pb__Setting *setting)
{
    const struct setting_kind *own = setting_kind_of(setting->kind);
    if (own == NULL) {
        return false;
    }
    SETTING_KINDS_FOREACH (k) {
        if (k->level <= own->level && setting_has_field(setting, k->id) != (k == own)) {
            return false;
        }
    }
    return true;
}

uint8_t setting_level(const Pb__Setting *setting)
{
    uint8_t level = LEVEL_QUEUE;
    SETTING_KINDS_FOREACH (k) {
        if (setting == NULL || (setting->kind != k->id && !setting_has_field(setting, k->id))) {
            continue;
        }
        level = (uint8_t)u32_max(level, k->level);
        if (k->value_level != NULL) {
            level = (uint8_t)u32_max(level, k->value_level(setting));
        }
    }
    return level;
}

/* --- rights --- */

bool setting_read_allows(enum setting_read right, const Pb__ReadSettings *request)
{
    switch (right) {
    case SETTING_READ_NEVER:
        return false;
    case SETTING_READ_BY_NAME:
    case SETTING_READ_OWN_HOST:
        return request->name[0] != '\0';
    case SETTING_READ_BY_DOMAIN:
        return request->name[0] == '@';
    case SETTING_READ_WITH_NAMES:
        return request->name[0] != '\0' || (request->changes != NULL && request->changes->names_only);
    case SETTING_READ_ALL:
        return true;
    }
    return false;
}

bool setting_write_allows(enum setting_write right, const Pb__OpSettingSet *request)
{
    switch (right) {
    case SETTING_WRITE_NEVER:
        return false;
    case SETTING_WRITE_FIRST:
        return request->compare && request->setting->version == 0;
    case SETTING_WRITE_PUT:
        return !request->remove;
    case SETTING_WRITE_OWN_PROFILE:
        return !request->remove && strcmp(request->setting->name, PUBLIC_BY_FRONTENDS) == 0;
    case SETTING_WRITE_COMPARED:
        return request->compare && !request->remove;
    case SETTING_WRITE_COMPARED_REMOVAL:
        return request->compare;
    case SETTING_WRITE_ALL:
        return true;
    }
    return false;
}
