/* A row of a staff list is one person with that person's aliases. The entries are addresses, so this file makes sure
 * that a row is left out as a whole. */
#include "deploy/admin/verbs/import/import.h"

bool verb_import_is_row_alias(const struct verb_import *job, const struct import_entry *e)
{
    return job->set.options.staff && e->only_alias;
}

/* An alias in a domain that is not ours does not count, because exports have one in every row. */
static const struct import_entry *bad_alias_find(const struct verb_import *job, const struct import_entry *person)
{
    for (size_t i = 0; i < person->aliases.n; i++) {
        const struct import_entry *alias = import_entry_find(&job->set, person->aliases.items[i]);
        const struct verb_import_domain *d = &job->domains[alias->domain->index];
        if (alias->bad && (d->stored != NULL || d->create)) {
            return alias;
        }
    }
    return NULL;
}

enum err verb_import_rows_leave_out(struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries && job->set.options.staff; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        const struct import_entry *alias = bad_alias_find(job, e);
        if (!e->bad && alias != NULL) {
            e->bad = true;
            TRY(import_note(
                &job->set, e->line,
                CODED("import.row_left_out address alias", "%s is left out, because its alias %s has a problem"),
                e->address, alias->address));
        }
    }
    return OK;
}

static enum err target_is_left_out(struct verb *v, const struct verb_import *job, const char *target, bool *out)
{
    const char *address;
    const enum err folded = import_address_fold(&v->arena, slice_str(target), &address);
    if (folded == ERR_INVAL) {
        *out = false;
        return OK;
    }
    TRY(folded);
    const struct import_entry *e = import_entry_find(&job->set, address);
    *out = e != NULL && (e->bad || (!job->found[e->index].is_user && verb_import_is_only_inactive(e)));
    return OK;
}

/* Appends the targets whose rows are left out, or the others. The list has room for them. */
static enum err targets_select(struct verb *v, const struct verb_import *job, const struct verb_targets *from,
                               bool left_out, struct verb_targets *io)
{
    for (size_t i = 0; i < from->n; i++) {
        bool is_left_out;
        TRY(target_is_left_out(v, job, from->list[i], &is_left_out));
        if (is_left_out == left_out) {
            io->list[io->n++] = from->list[i];
        }
    }
    return OK;
}

static enum err targets_compare_again(struct verb *v, const struct import_entry *e, struct verb_import_found *found)
{
    struct verb_targets added;
    TRY(verb_targets_minus(v, &(struct verb_targets){e->targets, e->n_targets}, &found->old_targets, &added));
    found->only_shrinks = added.n == 0;
    if (added.n == 0 && e->n_targets == found->old_targets.n) {
        found->changes &= ~(unsigned)CHANGE_TARGETS;
    }
    return OK;
}

enum err verb_import_row_alias_trim(struct verb *v, struct verb_import *job, struct import_entry *e)
{
    struct verb_import_found *found = &job->found[e->index];
    struct verb_targets kept = {.n = 0};
    if (found->is_alias && (found->changes & CHANGE_TARGETS) == 0) {
        return OK;
    }
    kept.list = arena_calloc(&job->set.arena, e->n_targets + found->old_targets.n + 1, sizeof(*kept.list));
    TRY_ALLOC(kept.list);
    TRY(targets_select(v, job, &(struct verb_targets){e->targets, e->n_targets}, false, &kept));
    if (kept.n == 0 && !found->is_alias) {
        e->n_targets = 0;
        return import_note(&job->set, e->line,
                           CODED("import.alias_left_out address", "the alias %s is left out together with its user"),
                           e->address);
    }
    if (kept.n == 0) {
        kept = found->old_targets;
    } else {
        TRY(targets_select(v, job, &found->old_targets, true, &kept));
    }
    e->targets = kept.list;
    e->n_targets = kept.n;
    if (found->nobody != NULL && verb_targets_find(v, &kept, found->nobody) == kept.n) {
        found->nobody = NULL;
    }
    return targets_compare_again(v, e, found);
}
