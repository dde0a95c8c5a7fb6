#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/share.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "frontend/backend/settings.h"
#include "proto/message/mail_address.h"

#define SHARING PB__SETTING_KIND__SETTING_SHARING

static const struct verb_param share_anyone_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_OPTIONAL_SUBJECT,
     "Domain whose limit on domain-wide folder sharing is shown or set. If omitted, the limit applies to every domain "
     "that has no limit of its own."},
    {"max", PARAM_NUMBER, PARAM_OPTION,
     "Maximum number of users in a domain who may share folders with `anyone`, that is, with the whole domain. 0 "
     "forbids such sharing.",
     .label = "N", .max = SHARE_ANYONE_MAX},
    {"default", PARAM_FLAG, PARAM_OPTION,
     "Reset the limit on how many users may share folders with their whole domain to its default.", .excludes = "max"},
    {NULL},
};

static const struct verb_cell share_anyone_fields[] = {
    {"max", CELL_NUMBER,
     "Maximum number of users in a domain who may share folders with the whole domain. 0 means that such sharing is "
     "forbidden.",
     .zero = "forbidden"},
    {"owners", CELL_TEXTS, "Users who currently share folders with the whole domain.", .optional = true},
    {NULL},
};

static const char *limit_words(struct verb *v, const Pb__Sharing *sharing)
{
    if (sharing == NULL) {
        return "";
    }
    return arena_printf(&v->arena, "anyone_max=%u", sharing->anyone_max);
}

static enum err limit_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__Sharing *wanted = user;
    if (wanted == NULL && op->setting->sharing == NULL) {
        return ERR_NOTFOUND;
    }
    verb_audit(v, op->setting->name, limit_words(v, op->setting->sharing), limit_words(v, wanted));
    op->setting->sharing = wanted;
    op->remove = wanted == NULL;
    return OK;
}

/* It waits until no frontend has the old limit in its cache. */
static enum err limit_change(struct verb *v, const char *name)
{
    Pb__Sharing sharing = PB__SHARING__INIT;
    sharing.anyone_max = (uint32_t)verb_number(v, "max");
    enum err e = verb_setting_change(v, SHARING, name, limit_edit, verb_given(v, "max") ? &sharing : NULL);
    if (e == ERR_NOTFOUND && !verb_given(v, "max")) {
        return OK;
    }
    TRY(e);
    backend_pause(SETTINGS_KEEP_MS);
    return OK;
}

static enum err owners_read(struct verb *v, const char *domain, struct verb_texts *out)
{
    struct account_ref *owners;
    size_t n;
    TRY(shares_anyone_owners(v->backend, domain, &v->arena, &owners, &n));
    out->list = arena_calloc(&v->arena, n + 1, sizeof(*out->list));
    TRY_ALLOC(out->list);
    for (size_t i = 0; i < n; i++) {
        if (strcmp(mail_address_domain(owners[i].name), domain) == 0) {
            out->list[out->n++] = owners[i].name;
        }
    }
    return OK;
}

static enum err share_anyone_run(struct verb *v)
{
    const char *name = "*";
    struct verb_texts owners = {.n = 0};
    uint32_t limit;
    TRY(verb_require(v, FEATURE_SHARES));
    if (verb_given(v, "domain")) {
        TRY(verb_domain_find(v, verb_text(v, "domain"), &name));
        TRY(owners_read(v, name, &owners));
    }
    if (verb_given(v, "max") || verb_given(v, "default")) {
        TRY(limit_change(v, name));
    }
    TRY(shares_anyone_limit(v->backend, name, &v->arena, &limit));
    VERB_FIELDS(v, {"max", .number = limit}, {"owners", .texts = owners.list, .n = owners.n});
    return OK;
}

VERB(share_anyone) = {
    .name = "share anyone",
    .group = GROUP_USERS,
    .help = "show or limit how many users may share folders with their whole domain; without DOMAIN, this applies to "
            "every domain that has no limit of its own",
    .summary = "limit how many users may share folders with their whole domain",
    .params = share_anyone_params,
    .fields = share_anyone_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = share_anyone_run,
    .route = "PUT /v1/domains/{domain}/sharing",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};
