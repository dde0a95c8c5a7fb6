/* The properties of an import that are settings. One list of the directory has a property of all users, so no user
 * costs a call. */
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/import/import.h"

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/users/properties.h"

/* --- login names, of which each belongs to one user --- */

static enum err owner_note(struct verb_import *job, const struct import_entry *claimant, const char *owner)
{
    job->found[claimant->index].login_owner = arena_strdup(&job->set.arena, owner);
    TRY_ALLOC(job->found[claimant->index].login_owner);
    return OK;
}

/* The directory knows of the former holder only after the displacement. A source gets the first name. */
static void login_pass_on(struct verb_import *job, struct property_value left)
{
    if (left.n == 0) {
        return;
    }
    const struct import_entry *next = import_login_find(&job->set, left.texts[0]);
    if (next != NULL && slice_ieq_str(slice_str(next->values[PROPERTY_LOGIN_NAMES].texts[0]), left.texts[0])) {
        job->found[next->index].former = FORMER_OTHER;
        job->found[next->index].login_was_anothers = true;
    }
}

/* e: the entry of the user who has these names, or NULL. */
static enum err logins_compare(struct verb_import *job, const struct import_entry *e, const char *owner,
                               struct property_value has)
{
    for (size_t i = 0; i < has.n; i++) {
        const struct import_entry *claimant = import_login_find(&job->set, has.texts[i]);
        if (claimant != NULL && claimant != e) {
            TRY(owner_note(job, claimant, owner));
        }
    }
    return OK;
}

/* A login looks for the address first, so a name that is another user's address would never count. */
static enum err file_addresses_compare(struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        const struct import_entry *claimant = import_login_find(&job->set, e->address);
        if (e->password != NULL && claimant != NULL && claimant != e) {
            TRY(owner_note(job, claimant, e->address));
        }
    }
    return OK;
}

/* --- any property --- */

struct comparison {
    struct verb_import *job;
    const struct property *property;
};

static enum err stored_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct verb_import *job = ((struct comparison *)user)->job;
    const struct property *p = ((struct comparison *)user)->property;
    const struct property_value has = property_of_setting(p, setting);
    const char *address;
    TRY(import_address_fold(&v->arena, slice_str(setting->name), &address));
    const struct verb_import_holder *h = verb_import_holder_find(job, address);
    const bool leaves = h != NULL && h->leaves;
    const struct import_entry *e = verb_import_entry_of_user(job, address);
    if (p->id == PROPERTY_LOGIN_NAMES && leaves && e == NULL) { /* a displaced mailbox loses its names */
        login_pass_on(job, has);
    } else if (p->id == PROPERTY_LOGIN_NAMES) {
        TRY(logins_compare(job, e, setting->name, has));
    }
    if (e != NULL && e->values[p->id].n > 0 && !property_is_empty(p, has)) {
        job->found[e->index].stored |= PROPERTY_BIT(p->id);
        job->found[e->index].differ |= (unsigned)!property_same(p, has, e->values[p->id]) << p->id;
    }
    return OK;
}

/* A panel's file may have had the column all along, and its import must go on during an upgrade. */
static void names_leave_out(struct verb *v, struct import_set *set)
{
    verb_warn(
        v,
        CODED(
            "import.names_need_upgrade",
            "the users' names are left out, because display names can be stored only once all nodes run this version"));
    set->properties &= ~PROPERTY_BIT(PROPERTY_NAME);
    for (size_t i = 0; i < set->n_entries; i++) {
        import_entry_at(set, i)->values[PROPERTY_NAME].n = 0;
    }
}

enum err verb_import_settings_compare(struct verb *v, struct verb_import *job)
{
    if (verb_properties_require(v, job->set.properties & PROPERTY_BIT(PROPERTY_NAME)) == ERR_UNSUPPORTED) {
        names_leave_out(v, &job->set);
    }
    PROPERTY_FOREACH (p, job->set.properties & PROPERTIES_REPLACED) {
        if (p->setter == SET_BY_PROVIDER && verb_is_scoped(v)) { /* verb_import_scope_check has refused those entries */
            continue;
        }
        TRY(verb_properties_require(v, PROPERTY_BIT(p->id)));
        TRY(verb_users_settings_visit(v, 0, p->setting, stored_visit, &(struct comparison){job, p}));
        if (p->id == PROPERTY_LOGIN_NAMES) {
            TRY(file_addresses_compare(job));
        }
    }
    return OK;
}
