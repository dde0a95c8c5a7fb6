#include "deploy/admin/verbs/import/rules.h"

#include "deploy/admin/account_files/import.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/setting_owner.h"
#include "proto/base/assert.h"
#include "proto/message/mail_address.h"
#include "proto/settings/setting_kind.h"
#include "storage/mailbox/key.h"

static bool binds_users(const struct setting_kind *k)
{
    return k->is_evaded != NULL && (k->forms & SETTING_FORM_USER) != 0;
}

enum state_kind verb_import_rule_find(const char *name)
{
    for (enum state_kind kind = STATE_SETTINGS; kind < STATE_KINDS; kind++) {
        const struct state_kind_def *k = verb_state_def(kind);
        if (strcmp(k->name, name) == 0 && binds_users(setting_kind_of(k->setting))) {
            return kind;
        }
    }
    return STATE_KINDS;
}

struct rules_reading {
    const char *domain;
    json_t *owners;
};

/* Members that are not set are left out. */
static enum err stored_rule_add(struct verb *v, const struct state_kind_def *k, const Pb__Setting *setting,
                                const char *address, json_t *io_owners)
{
    SCOPED(verb_json_unref) json_t *rule = json_object();
    TRY_ALLOC(rule);
    TRY(k->describe(v, k, setting, rule));
    for (void *at = json_object_iter(rule); at != NULL;) {
        void *next = json_object_iter_next(rule, at);
        if (json_is_null(json_object_iter_value(at))) {
            json_object_del(rule, json_object_iter_key(at));
        }
        at = next;
    }
    if (json_object_get(io_owners, address) == NULL &&
        json_object_set_new_nocheck(io_owners, address, json_object()) != 0) {
        return ERR_NOMEM;
    }
    if (json_object_set(json_object_get(io_owners, address), k->name, rule) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err stored_rules_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    const struct rules_reading *r = user;
    const char *address = setting->name;
    if (!mail_address_has_at(slice_str(address))) {
        address = arena_printf(&v->arena, "@%s", address);
        TRY_ALLOC(address);
    }
    if (strcmp(setting->name, VERB_CLUSTER_NAME) == 0 ||
        (r->domain[0] != '\0' && strcmp(mail_address_domain(address), r->domain) != 0)) {
        return OK;
    }
    TRY(import_address_fold(&v->arena, slice_str(address), &address));
    for (enum state_kind kind = STATE_SETTINGS; kind < STATE_KINDS; kind++) {
        if (verb_state_def(kind)->setting == setting->kind) {
            TRY(store_optional(stored_rule_add(v, verb_state_def(kind), setting, address, r->owners)));
        }
    }
    return OK;
}

enum err verb_import_rules_read(struct verb *v, const char *domain, json_t *io)
{
    SETTING_KINDS_FOREACH (k) {
        if (!binds_users(k)) {
            continue;
        }
        ASSERT(k->apply == SETTING_APPLY_LIST); /* Without a list, the kind would be missing from exports. */
        const enum err e = verb_setting_list(v, k->id, stored_rules_visit, &(struct rules_reading){domain, io});
        if (e != ERR_UNSUPPORTED) { /* An older node has no settings. */
            TRY(e);
        }
    }
    return OK;
}
