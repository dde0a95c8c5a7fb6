/* Warns of the teams and shared mailboxes whose last readers the import disables, and of those users' tokens. */
#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/tokens/created.h"
#include "deploy/admin/verbs/users/readers.h"
#include "proto/base/scope.h"

#define DISABLED_EXAMINED_MAX 10000

static bool entry_disables_user(const struct verb_import *job, const struct import_entry *e)
{
    return job->found[e->index].is_user &&
           (verb_import_properties(job, e->index) & PROPERTY_BIT(PROPERTY_DISABLED)) != 0 &&
           e->values[PROPERTY_DISABLED].number != 0;
}

static bool holder_gets_disabled(const struct verb_import *job, const struct verb_import_holder *h)
{
    if (!h->enabled || h->refused) {
        return false;
    }
    if (!h->leaves) {
        return job->disable_missing;
    }
    return h->moves_to == NULL || entry_disables_user(job, h->moves_to);
}

static bool import_disables(struct verb *v, const void *of, const char *name)
{
    const struct verb_import *job = of;
    const char *address;
    if (import_address_fold(&v->arena, slice_str(name), &address) != OK) {
        return false;
    }
    const struct verb_import_holder *h = verb_import_holder_find(job, address);
    if (h != NULL && holder_gets_disabled(job, h)) {
        return true;
    }
    const struct import_entry *e = import_entry_find(&job->set, address);
    return e != NULL && job->found[e->index].comes == NULL && entry_disables_user(job, e);
}

/* Counts through the entries, and then through the holders. Returns NULL unless the import disables that user. */
static const char *disabled_user_at(const struct verb_import *job, size_t i)
{
    if (i >= job->set.n_entries) {
        const struct verb_import_holder *h = verb_import_holder_at(job, i - job->set.n_entries);
        return holder_gets_disabled(job, h) ? h->name : NULL;
    }
    const struct import_entry *e = import_entry_at(&job->set, i);
    return job->found[i].comes == NULL && entry_disables_user(job, e) ? e->address : NULL;
}

void verb_import_readers_warn(struct verb *v, const struct verb_import *job)
{
    const struct verb_departures disabled = {import_disables, job};
    size_t n = 0;
    SCOPED_BUF(examined, IMPORT_FILE_BYTES_MAX);
    for (size_t i = 0; job->found != NULL && i < job->set.n_entries + job->holders.n; i++) {
        const char *user = disabled_user_at(job, i);
        if (user == NULL) {
            continue;
        }
        if (++n > DISABLED_EXAMINED_MAX) {
            verb_warn(v,
                      CODED("import.teams_unchecked most", "only the first %d disabled users were checked for team "
                                                           "mailboxes that no remaining member can read"),
                      DISABLED_EXAMINED_MAX);
            return;
        }
        verb_unread_teams_warn_without(v, user, &disabled, &examined);
        verb_tokens_user_end_warn(v, user);
    }
}
