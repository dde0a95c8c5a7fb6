/* The networks of an import's entries, which become access restrictions. */
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/users/restrictions.h"
#include "frontend/backend/backend.h"
#include "frontend/backend/backend_caches.h"
#include "proto/message/mail_address.h"

static enum err stored_networks_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct verb_import *job = user;
    const char *stored = verb_access_own_rule(v, setting)->networks;
    const char *address;
    if (stored[0] == '\0' || !mail_address_has_at(slice_str(setting->name))) {
        return OK;
    }
    TRY(import_address_fold(&v->arena, slice_str(setting->name), &address));
    const struct import_entry *e = verb_import_entry_of_user(job, address);
    if (e == NULL || e->networks == NULL) {
        return OK;
    }
    job->found[e->index].has_networks = true;
    if (strcmp(stored, e->networks) != 0) {
        job->found[e->index].changes |= CHANGE_NETWORKS;
    }
    return OK;
}

enum err verb_import_networks_compare(struct verb *v, struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries; i++) {
        if (import_entry_at(&job->set, i)->networks != NULL) {
            TRY(verb_access_require(v));
            return verb_users_settings_visit(v, 0, PB__SETTING_KIND__SETTING_ACCESS, stored_networks_visit, job);
        }
    }
    return OK;
}

enum err verb_import_networks_await(struct verb *v, struct verb_import *job)
{
    (void)v;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        const bool may_open = (verb_import_changes(job, i) & (CHANGE_USER_NEW | CHANGE_PASSWORD | CHANGE_HASH)) != 0 ||
                              (verb_import_properties(job, i) & PROPERTY_BIT(PROPERTY_DISABLED)) != 0;
        const struct import_entry *e = import_entry_at(&job->set, i);
        if (may_open && (e->networks != NULL || e->rules != NULL || job->domains[e->domain->index].rules != NULL)) {
            backend_pause(BACKEND_RESOLVED_MS);
            break;
        }
    }
    return OK;
}
