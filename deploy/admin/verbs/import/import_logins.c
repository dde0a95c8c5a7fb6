/* The login names of an import. One list of the directory has those of all users. */
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/import/import.h"

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/logins/login_names.h"

static enum err owner_note(struct verb_import *job, const struct import_entry *claimant, const char *owner)
{
    job->found[claimant->index].login_owner = arena_strdup(&job->set.arena, owner);
    TRY_ALLOC(job->found[claimant->index].login_owner);
    return OK;
}

/* The directory knows of the former holder only after the displacement. A source gets the first name. */
static void login_pass_on(struct verb_import *job, struct verb_texts left)
{
    if (left.n == 0) {
        return;
    }
    const struct import_entry *next = import_login_find(&job->set, left.list[0]);
    if (next != NULL && slice_ieq_str(slice_str(next->login_names.items[0]), left.list[0])) {
        job->found[next->index].former = FORMER_OTHER;
        job->found[next->index].login_was_anothers = true;
    }
}

static enum err stored_logins_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct verb_import *job = user;
    const struct verb_texts has = {setting->login_names->names, setting->login_names->n_names};
    const char *address;
    TRY(import_address_fold(&v->arena, slice_str(setting->name), &address));
    const struct import_entry *e = import_entry_find(&job->set, address);
    const struct verb_import_holder *h = verb_import_holder_find(job, address);
    if (h != NULL && h->leaves && h->moves_to == NULL) { /* a displaced mailbox loses its names */
        login_pass_on(job, has);
        return OK;
    }
    if (h != NULL && h->leaves) {
        e = h->moves_to;
    }
    for (size_t i = 0; i < has.n; i++) {
        const struct import_entry *claimant = import_login_find(&job->set, has.list[i]);
        if (claimant != NULL && claimant != e) {
            TRY(owner_note(job, claimant, setting->name));
        }
    }
    if (e == NULL || e->login_names.n == 0) {
        return OK;
    }
    job->found[e->index].has_logins = true;
    if (!verb_login_names_same(has, (struct verb_texts){e->login_names.items, e->login_names.n})) {
        job->found[e->index].changes |= CHANGE_LOGINS;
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

enum err verb_import_logins_compare(struct verb *v, struct verb_import *job)
{
    if (job->set.entries_by_login.count == 0 || verb_is_scoped(v)) {
        return OK;
    }
    TRY(verb_require(v, FEATURE_LOGIN_NAMES));
    TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_LOGIN_NAMES, stored_logins_visit, job));
    return file_addresses_compare(job);
}
