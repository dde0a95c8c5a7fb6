/* Keeps a source from the users of an import whose names others have had (storage/directory/former_holders.h). */
#include "deploy/admin/verbs/import/import.h"

#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/source.h"
#include "proto/base/scope.h"
#include "storage/directory/former_holders.h"

struct former_holder {
    char name[24]; /* of the setting; first, so that the list can be searched by it */
    uint64_t account, import_id;
    bool without_id;
};

static enum err former_holder_visit(struct verb *v, const Pb__Setting *setting, void *list)
{
    const Pb__FormerHolder *stored = setting->former_holder;
    struct former_holder h = {
        .account = stored->account, .import_id = stored->import_id, .without_id = stored->without_id};
    (void)v;
    snprintf(h.name, sizeof(h.name), "%s", setting->name);
    return buf_append(list, &h, sizeof(h));
}

static int name_compare(const void *name, const void *holder)
{
    return strcmp(name, holder);
}

/* A removed user is imported again when a move is tried a second time. A run with `update` is the one that is repeated
 * while addresses change hands, so it takes nobody for a removed user. */
static enum verb_import_former former_of(const struct verb_import *job, const struct import_entry *e,
                                         const struct former_holder *h)
{
    if (h == NULL || (h->account != 0 && h->account == job->found[e->index].account.v)) {
        return FORMER_NONE;
    }
    if (!job->update && (h->without_id || (e->id != NULL && h->import_id == dir_former_holder_id(e->id)))) {
        return FORMER_REMOVED;
    }
    return FORMER_OTHER;
}

static enum err name_look_up(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                             const struct buf *list, const char *name, enum verb_import_former *out)
{
    const size_t bytes = sizeof(struct former_holder);
    char *key;
    TRY(dir_former_holder_name(&v->arena, name, &key));
    *out = former_of(job, e, bsearch(key, list->base, list->len / bytes, bytes, name_compare));
    return OK;
}

static void former_add(struct verb_import_found *found, enum verb_import_former former)
{
    if (former > found->former) {
        found->former = former;
    }
}

static enum err entry_look_up(struct verb *v, struct verb_import *job, const struct import_entry *e,
                              const struct buf *list)
{
    struct verb_import_found *found = &job->found[e->index];
    enum verb_import_former former;
    char *name = (char *)(uintptr_t)e->address;
    if (job->domains[e->domain->index].stored != NULL) {
        TRY(verb_import_stored_name(v, job, e, &name));
    }
    TRY(name_look_up(v, job, e, list, name, &former));
    former_add(found, former);
    if (e->values[PROPERTY_LOGIN_NAMES].n > 0) {
        TRY(name_look_up(v, job, e, list, e->values[PROPERTY_LOGIN_NAMES].texts[0], &former));
        former_add(found, former);
        found->login_was_anothers = found->login_was_anothers || former == FORMER_OTHER;
    }
    return OK;
}

enum err verb_import_formers_find(struct verb *v, struct verb_import *job)
{
    SCOPED_BUF(list, IMPORT_FILE_BYTES_MAX);
    bool any_source = false;
    if (job->has_ids && !verb_is_scoped(v)) { /* a customer can give neither a source nor login names */
        TRY(verb_sources_exist(v, &any_source));
    }
    if (any_source) {
        TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_FORMER_HOLDER, former_holder_visit, &list));
    }
    for (size_t i = 0; i < job->set.n_entries && list.len > 0; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        arena_reset(&v->arena);
        if (!e->bad && (e->password != NULL || e->named)) {
            TRY(entry_look_up(v, job, e, &list));
        }
    }
    return OK;
}

bool verb_import_may_get_source(const struct verb_import *job, const struct import_entry *e)
{
    return job->found[e->index].former != FORMER_OTHER || job->reused_names;
}

enum err verb_import_source_note(struct verb_import *job, const struct import_entry *e)
{
    const struct verb_import_found *found = &job->found[e->index];
    if (found->has_mail) {
        return import_note(&job->set, e->line, CODED("import.has_mail address", "%s " IMPORT_HAS_MAIL), e->address);
    }
    const bool is_new = !found->is_user && e->password != NULL;
    if (job->source == NULL || found->former == FORMER_NONE || !(is_new || found->lacks_source)) {
        return OK;
    }
    return import_note(
        &job->set, e->line,
        CODED("import.source_former_holder address reason",
              "%s %p the source (the old server), which may still have the mail of a former holder of that name"),
        e->address,
        NESTED(verb_import_may_get_source(job, e) ? PHRASE("import.source_linked", "is linked to")
                                                  : PHRASE("import.source_unlinked", "is not linked to")));
}
