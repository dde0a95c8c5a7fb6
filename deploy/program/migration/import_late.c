/* `mail import --late`. The shard keeps a mark for each folder of the source: the UID from which on it has not seen the
 * folder's messages. The entry that stores a message moves the mark, so a repeated run doubles nothing. */
#include "deploy/program/migration/import.h"
#include "deploy/program/migration/lists.h"
#include "proto/base/scope.h"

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

/* One by one, and not past a failure: the mark would pass over that message for good. */
static enum err late_messages_send(struct account_job *j, const struct import_target *to,
                                   const struct reader_list *list)
{
    const size_t problems_before = j->problems;
    const uint32_t first_uid = to->late->mark;
    for (const struct reader_message *m = list->messages; m < list->messages + list->n; m++) {
        if (m->uid >= first_uid && (j->problems == problems_before || j->run->force)) {
            TRY(late_message_send(j, *to, m));
        }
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

/* Whether the UIDs of the list mean what they did at the switch. Those that a reader chooses go on from files that it
 * has numbered itself, but not from a uidlist that is lost. */
static bool uids_go_on(const struct account_job *j, const struct reader_list *list, const Pb__ImportedFolder *known)
{
    if (list->uidvalidity != 0) {
        return list->uidvalidity == known->uidvalidity;
    }
    return list->n == 0 || known->uidvalidity - READER_CHOSEN_UIDVALIDITY_MIN < READER_CHOSEN_UIDVALIDITIES ||
           known->uidvalidity == 1 || j->run->force;
}

static enum err late_folder_import(struct account_job *j, const struct reader_folder *folder,
                                   const struct job_folders *marks)
{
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
    return late_messages_send(j, &(struct import_target){.folder = folder, .late = &late}, &list);
}

void import_late(struct account_job *j)
{
    struct job_folders marks;
    if (job_fail(j, job_folders_read(j, true, &marks), NULL, "the imported folders cannot be listed") != OK) {
        return;
    }
    for (size_t i = 0; i < j->at_source.n_folders; i++) {
        const struct reader_folder *f = &j->at_source.folders[i];
        if (!f->noselect && late_folder_import(j, f, &marks) != OK) {
            return;
        }
    }
}
