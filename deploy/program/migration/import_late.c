/* `mail import --late`. The shard keeps a mark for each folder of the source: the UID from which on it has not seen the
 * folder's messages. The entry that stores a message moves the mark, so a repeated run doubles nothing. */
#include "deploy/program/migration/import.h"
#include "deploy/program/migration/late_match.h"
#include "deploy/program/migration/lists.h"
#include "proto/base/scope.h"

/* That of a folder's extra mark, which only counts messages, so that the folder's own never runs ahead of the source.
 */
#define EXTRA_UIDVALIDITY (READER_CHOSEN_UIDVALIDITY_MIN - 1)

/* No later run replaces it, so a body with another size is checked first, and then fetched again. */
static enum err late_message_send(struct account_job *j, struct import_target to, const struct reader_message *m)
{
    SCOPED(size_check_fini) struct size_check sizes = size_check_make(j, to.folder->name);
    struct reader_message measured = *m;
    size_t n;
    to.sizes = &sizes;
    TRY(import_messages(j, &to, &m, 1));
    const struct reader_measure *doubt = size_check_doubts(&sizes, &n);
    if (n == 0 || size_check_run(&sizes) != OK) {
        return OK;
    }
    if (size_check_estimate(&sizes, doubt) != 0) {
        measured.size = doubt->octets;
        m = &measured;
        buf_reset(&sizes.measures);
        TRY(import_messages(j, &to, &m, 1));
        doubt = size_check_doubts(&sizes, &n);
    }
    if (n > 0) {
        size_check_refuse(&sizes, doubt);
    }
    return OK;
}

static size_t wanted_next(const bool *wanted, size_t from, size_t end)
{
    while (from < end && !wanted[from]) {
        from++;
    }
    return from;
}

/* One by one, and not past a failure: the mark would pass over that message for good. A message below the mark is sent
 * under the UID of one above it that is not wanted, or else under the extra mark. */
static enum err late_messages_send(struct account_job *j, struct import_target to, Pb__Late *extra,
                                   const struct reader_list *list, const bool *wanted)
{
    const size_t problems_before = j->problems;
    size_t n_below = 0;
    while (n_below < list->n && list->messages[n_below].uid < to.late->mark) {
        n_below++;
    }
    size_t below = wanted_next(wanted, 0, n_below);
    for (size_t i = n_below; i < list->n && (j->problems == problems_before || j->run->force); i++) {
        to.late_uid = list->messages[i].uid;
        if (wanted[i]) {
            TRY(late_message_send(j, to, &list->messages[i]));
        } else if (below < n_below) {
            TRY(late_message_send(j, to, &list->messages[below]));
            below = wanted_next(wanted, below + 1, n_below);
        }
    }
    to.late = extra;
    for (; below < n_below; below = wanted_next(wanted, below + 1, n_below)) {
        to.late_uid = extra->mark;
        TRY(late_message_send(j, to, &list->messages[below]));
    }
    return OK;
}

/* A folder that was renamed at the source has kept its UIDVALIDITY, and the mark of its old name. False: it cannot be
 * told whether this one is new. */
static bool renamed_folder_find(struct account_job *j, const struct job_folders *marks, uint32_t uidvalidity,
                                const Pb__ImportedFolder **out)
{
    size_t n = 0;
    for (size_t i = 0; i < marks->n && uidvalidity != 0; i++) {
        if (marks->list[i]->uidvalidity == uidvalidity) {
            *out = marks->list[i];
            n++;
        }
    }
    if (n == 0 || (n == 1 && lists_mailbox_find(&j->at_source, (*out)->name) == NULL)) {
        return true;
    }
    *out = NULL;
    return j->run->force;
}

/* Whether the folder's mark is of use for the list. If the reader has numbered the files itself, it is so whoever
 * numbers them later (late_match.h). It is not if the uidlist is lost. */
static bool uids_go_on(const struct account_job *j, const struct reader_list *list, const Pb__ImportedFolder *known)
{
    const bool chosen =
        known->uidvalidity - READER_CHOSEN_UIDVALIDITY_MIN < READER_CHOSEN_UIDVALIDITIES || known->uidvalidity == 1;
    if (list->uidvalidity != 0) {
        return list->uidvalidity == known->uidvalidity || (chosen && j->imap == NULL);
    }
    return list->n == 0 || chosen || j->run->force;
}

static Pb__Late extra_mark_find(const struct job_folders *extras, char *name)
{
    const Pb__ImportedFolder *known = job_folder_find(extras, name);
    Pb__Late extra = PB__LATE__INIT;
    extra.name = name;
    extra.uidvalidity = EXTRA_UIDVALIDITY;
    extra.mark = 1;
    if (known != NULL) {
        extra.mark = known->uidnext;
    }
    return extra;
}

static enum err late_folder_import(struct late_match *match, const struct reader_folder *folder,
                                   const struct job_folders *marks, const struct job_folders *extras)
{
    struct account_job *j = match->job;
    const Pb__ImportedFolder *known = job_folder_find(marks, folder->name);
    Pb__Late late = PB__LATE__INIT;
    struct reader_list list;
    SCOPED_ARENA(arena, JOB_LIST_BYTES_MAX);
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    if (job_fail_why(j, j->source->ops->list(j->source, folder, &arena, &list, &why), folder->name, &why) != OK) {
        return OK;
    }
    if (known == NULL && !renamed_folder_find(j, marks, list.uidvalidity, &known)) {
        job_problem(j, "%s: it has the UIDVALIDITY of another folder, and may hold old mail; --force appends all of it",
                    folder->name);
        return OK;
    }
    late.name = (char *)(uintptr_t)folder->name;
    late.uidvalidity = list.uidvalidity != 0 ? list.uidvalidity : 1;
    late.mark = 1;
    if (known != NULL) {
        if (!uids_go_on(j, &list, known)) {
            job_problem(
                j, "%s: it has another UIDVALIDITY than at the switch, so its new mail cannot be told from the old",
                folder->name);
            return OK;
        }
        late.name = known->name;
        late.uidvalidity = known->uidvalidity;
        late.mark = known->uidnext;
    }
    bool *wanted = arena_calloc(&arena, list.n + 1, sizeof(*wanted));
    if (wanted == NULL) {
        return job_fail(j, ERR_NOMEM, folder->name, "its messages cannot be listed");
    }
    TRY(late_match_folder(match, folder, &list, known, wanted));
    Pb__Late extra = extra_mark_find(extras, late.name);
    return late_messages_send(j, (struct import_target){.folder = folder, .late = &late}, &extra, &list, wanted);
}

static enum err marks_read(struct account_job *j, struct job_folders *out_marks, struct job_folders *out_extras)
{
    struct job_folders all;
    TRY(job_folders_read(j, true, &all));
    *out_marks = (struct job_folders){.list = all.list};
    *out_extras = (struct job_folders){.list = arena_calloc(&j->arena, all.n + 1, sizeof(void *))};
    if (out_extras->list == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < all.n; i++) {
        struct job_folders *to = out_marks;
        if (all.list[i]->uidvalidity == EXTRA_UIDVALIDITY) {
            to = out_extras;
        }
        to->list[to->n++] = all.list[i];
    }
    return OK;
}

void import_late(struct account_job *j)
{
    SCOPED(late_match_fini) struct late_match match = late_match_make(j);
    struct job_folders marks = {0};
    struct job_folders extras = {0};
    if (job_fail(j, marks_read(j, &marks, &extras), NULL, "the imported folders cannot be listed") != OK) {
        return;
    }
    for (size_t i = 0; i < j->at_source.n_folders; i++) {
        const struct reader_folder *f = &j->at_source.folders[i];
        if (!f->noselect && late_folder_import(&match, f, &marks, &extras) != OK) {
            return;
        }
    }
}
