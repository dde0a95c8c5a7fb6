/* `mail import --late`. Files are told from old mail by their names (seen_files.h). A server's messages are told by a
 * mark for each folder: the UID from which on the account has not got them. The entry that stores a message also stores
 * its name or moves the mark, so a repeated run doubles nothing. */
#include "deploy/admin/migration/import/import.h"
#include "deploy/admin/migration/import/seen_files.h"
#include "deploy/admin/migration/left_behind.h"
#include "deploy/admin/readers/lists.h"
#include "proto/base/scope.h"

struct late_folder {
    const struct reader_folder *folder;
    Pb__Late late;
    bool by_names;
};

struct late_import {
    struct account_job *job; /* its `seen` is the account's set */
    struct job_folders marks;
    bool has_names; /* the source is read from files, and the cluster's level keeps their names */
    struct late_folder *folders;
    size_t n;
    struct buf found; /* the files of the folders that go by names */
    struct buf old;   /* those of them that only a mark has told to be old */
    struct buf facts; /* that hold once these are stored */
};

static void late_import_fini(struct late_import *l)
{
    buf_fini(&l->found);
    buf_fini(&l->old);
    buf_fini(&l->facts);
}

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

/* --- by marks --- */

/* One by one, and not past a failure: the mark would pass over that message for good. */
static enum err marked_messages_send(struct account_job *j, struct late_folder *f, const struct reader_list *list)
{
    const size_t problems_before = j->problems;
    const uint32_t first_uid = f->late.mark;
    for (size_t i = 0; i < list->n && (j->problems == problems_before || j->run->force); i++) {
        const struct reader_message *m = &list->messages[i];
        if (m->uid >= first_uid) {
            TRY(late_message_send(j, (struct import_target){.folder = f->folder, .late = &f->late, .late_uid = m->uid},
                                  m));
        }
    }
    return OK;
}

/* An earlier switch may have left a mark of the same name. */
static const Pb__ImportedFolder *mark_find(const struct job_folders *marks, const char *name, uint32_t uidvalidity)
{
    const Pb__ImportedFolder *found = job_folder_find(marks, name);
    for (size_t i = 0; i < marks->n && found != NULL && found->uidvalidity != uidvalidity; i++) {
        if (marks->list[i]->uidvalidity == uidvalidity && strcmp(marks->list[i]->name, name) == 0) {
            found = marks->list[i];
        }
    }
    return found;
}

static bool names_are_known(const struct late_import *l, const char *folder)
{
    return l->has_names && seen_fact_holds(&l->job->seen, l->job, SEEN_FOLDER, folder);
}

/* A folder that was renamed at the source has kept its UIDVALIDITY, and the mark of its old name. False: it cannot be
 * told whether this one has old mail. */
static bool renamed_folder_find(const struct late_import *l, uint32_t uidvalidity, const Pb__ImportedFolder **out)
{
    size_t n = 0;
    bool named = true;
    for (size_t i = 0; i < l->marks.n && uidvalidity != 0; i++) {
        if (l->marks.list[i]->uidvalidity == uidvalidity) {
            *out = l->marks.list[i];
            named &= names_are_known(l, (*out)->name);
            n++;
        }
    }
    if (n == 0 || (n == 1 && lists_mailbox_find(&l->job->at_source, (*out)->name) == NULL)) {
        return true;
    }
    *out = NULL;
    return named || l->job->run->force;
}

/* Whether the list's UIDs are those of the mark: the source has given both, or the reader has chosen both. */
static bool uids_go_on(const struct reader_list *list, uint32_t uidvalidity)
{
    if (list->uidvalidity != 0) {
        return list->uidvalidity == uidvalidity;
    }
    return uidvalidity - READER_CHOSEN_UIDVALIDITY_MIN < READER_CHOSEN_UIDVALIDITIES || uidvalidity == 1;
}

/* False: it is a problem. */
static bool late_folder_find(const struct late_import *l, const struct reader_list *list, struct late_folder *io)
{
    const char *name = io->folder->name;
    const Pb__ImportedFolder *known = mark_find(&l->marks, name, list->uidvalidity);
    if (known == NULL && !renamed_folder_find(l, list->uidvalidity, &known)) {
        job_problem(l->job,
                    "%s: the folder has the UIDVALIDITY of another folder, and may contain old mail; --force appends "
                    "all its messages",
                    name);
        return false;
    }
    io->late.name = (char *)(uintptr_t)name;
    io->late.uidvalidity = list->uidvalidity != 0 ? list->uidvalidity : 1;
    io->late.mark = 1;
    if (known != NULL) {
        io->late.name = known->name;
        io->late.uidvalidity = known->uidvalidity;
        io->late.mark = known->uidnext;
    }
    return true;
}

/* Sends the late mail of a folder that goes by its mark, or notes the files of one that goes by names. If the switch
 * has not stored a folder's names, its mark tells once which files are old. */
static enum err late_folder_read(struct late_import *l, struct late_folder *f)
{
    struct account_job *j = l->job;
    const char *name = f->folder->name;
    struct reader_list list;
    SCOPED_ARENA(arena, JOB_LIST_BYTES_MAX);
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    if (job_fail_why(j, j->source->ops->list(j->source, f->folder, &arena, &list, &why), name, &why) != OK ||
        !late_folder_find(l, &list, f)) {
        return OK;
    }
    const bool marked = uids_go_on(&list, f->late.uidvalidity);
    f->by_names = names_are_known(l, f->late.name);
    if (!f->by_names && l->has_names && marked) {
        TRY(seen_files_add(&l->old, f->folder, &list, f->late.mark));
        TRY(seen_fact_add(&l->facts, j, SEEN_FOLDER, f->late.name));
        f->by_names = true;
    }
    if (f->by_names) {
        return seen_files_add(&l->found, f->folder, &list, UINT64_MAX);
    }
    if (marked || (list.uidvalidity == 0 && (list.n == 0 || j->run->force))) {
        return marked_messages_send(j, f, &list);
    }
    job_problem(j,
                "%s: the folder's UIDVALIDITY has changed on the old server since the switch, so its new mail cannot "
                "be told from the mail that is already imported",
                name);
    return OK;
}

/* --- by names --- */

/* The facts come last, so that a run that is killed begins again with the marks. */
static enum err old_files_store(struct late_import *l)
{
    struct account_job *j = l->job;
    SCOPED_SEEN_FILES(added);
    if (!seen_fact_holds(&j->seen, j, SEEN_ACCOUNT, "")) {
        TRY(seen_fact_add(&added, j, SEEN_ACCOUNT, ""));
    }
    seen_files_sort(&l->old);
    TRY(seen_files_compare(&j->seen, &l->old, &added, &added));
    TRY(buf_append_slice(&added, buf_slice(&l->facts)));
    if (!j->run->dry_run) {
        TRY(seen_files_store(j, &added));
    }
    TRY(buf_append_slice(&j->seen, buf_slice(&added)));
    seen_files_sort(&j->seen);
    return OK;
}

static enum err late_files_find(struct late_import *l, struct buf *out)
{
    seen_files_sort(&l->found);
    return seen_files_compare(&l->job->seen, &l->found, out, NULL);
}

static bool has_copies(const struct buf *set)
{
    size_t n;
    const struct seen_file *all = seen_files_list(set, &n);
    while (n > 0 && all[n - 1].number == 0) {
        n--;
    }
    return n > 0;
}

/* A file that is moved while the folders are listed looks like a copy, so a copy must be found a second time. */
static enum err late_files_confirm(struct late_import *l, const struct buf *first, struct buf *out)
{
    SCOPED_SEEN_FILES(second);
    size_t n;
    buf_reset(&l->found);
    for (const struct late_folder *f = l->folders; f < l->folders + l->n; f++) {
        struct reader_list list;
        SCOPED_ARENA(arena, JOB_LIST_BYTES_MAX);
        if (f->by_names && job_list_again(l->job, f->folder, &arena, &list) == OK) {
            TRY(seen_files_add(&l->found, f->folder, &list, UINT64_MAX));
        }
    }
    TRY(late_files_find(l, &second));
    const struct seen_file *all = seen_files_list(&second, &n);
    for (size_t i = 0; i < n; i++) {
        if (all[i].number == 0 || seen_files_have(first, &all[i])) {
            TRY(buf_append(out, &all[i], sizeof(*all)));
        }
    }
    return OK;
}

/* Gives each entry of `wanted` that is of this folder to one message, and to the last of those with one name. */
static void late_files_assign(const struct late_folder *f, const struct reader_list *list, const struct buf *wanted,
                              bool *io_assigned, const struct seen_file **out)
{
    size_t n;
    const struct seen_file *all = seen_files_list(wanted, &n);
    for (size_t i = list->n; i-- > 0;) {
        const struct seen_file file = seen_file_of(f->folder, &list->messages[i]);
        for (size_t k = seen_files_find(wanted, file.name); k < n && all[k].name == file.name; k++) {
            if (out[i] == NULL && !io_assigned[k] && all[k].folder == file.folder && !list->messages[i].empty) {
                out[i] = &all[k];
                io_assigned[k] = true;
            }
        }
    }
}

static bool folder_has_files(const struct late_folder *f, const struct buf *set)
{
    size_t n;
    const struct seen_file *all = seen_files_list(set, &n);
    const uint32_t folder = seen_folder_hash(f->folder);
    while (n > 0 && all[n - 1].folder != folder) {
        n--;
    }
    return n > 0;
}

/* The mark follows the UIDs that the source has given, in case it is read by IMAP later. */
static enum err late_files_send(struct account_job *j, const struct late_folder *f, const struct buf *wanted)
{
    struct reader_list list;
    uint8_t entry[IMPORT_FILE_BYTES];
    Pb__Late late = f->late;
    SCOPED_ARENA(arena, JOB_LIST_BYTES_MAX);
    if (job_fail(j, job_list_again(j, f->folder, &arena, &list), f->folder->name, "the folder cannot be listed") !=
        OK) {
        return OK;
    }
    const struct seen_file **files = arena_calloc(&arena, list.n + 1, sizeof(void *));
    bool *assigned = arena_calloc(&arena, wanted->len / sizeof(struct seen_file), sizeof(*assigned));
    if (files == NULL || assigned == NULL) {
        return ERR_NOMEM;
    }
    late_files_assign(f, &list, wanted, assigned, files);
    late.file = (ProtobufCBinaryData){.len = sizeof(entry), .data = entry};
    for (size_t i = 0; i < list.n; i++) {
        const struct reader_message *m = &list.messages[i];
        struct import_target to = {.folder = f->folder, .late = &late};
        if (list.uidvalidity == late.uidvalidity && (list.unrecorded_uid == 0 || m->uid < list.unrecorded_uid)) {
            to.late_uid = m->uid;
        }
        if (files[i] != NULL) {
            seen_file_encode(files[i], entry);
            TRY(late_message_send(j, to, m));
        }
    }
    return OK;
}

static enum err late_files_import(struct late_import *l)
{
    SCOPED_SEEN_FILES(first);
    SCOPED_SEEN_FILES(confirmed);
    const struct buf *wanted = &first;
    TRY(job_fail(l->job, old_files_store(l), NULL, "cannot record the names of the account's old message files"));
    TRY(late_files_find(l, &first));
    if (has_copies(&first)) {
        TRY(late_files_confirm(l, &first, &confirmed));
        wanted = &confirmed;
    }
    for (const struct late_folder *f = l->folders; f < l->folders + l->n; f++) {
        if (f->by_names && folder_has_files(f, wanted)) {
            TRY(late_files_send(l->job, f, wanted));
        }
    }
    return OK;
}

/* --- the account --- */

static enum err late_folders_import(struct late_import *l)
{
    struct account_job *j = l->job;
    TRY(job_fail(j, job_folders_read(j, true, &l->marks), NULL, "the imported folders cannot be listed"));
    l->folders = arena_calloc(&j->arena, j->at_source.n_folders, sizeof(*l->folders));
    TRY_ALLOC(l->folders);
    for (size_t i = 0; i < j->at_source.n_folders; i++) {
        if (!j->at_source.folders[i].noselect) {
            l->folders[l->n] = (struct late_folder){.folder = &j->at_source.folders[i], .late = PB__LATE__INIT};
            TRY(late_folder_read(l, &l->folders[l->n++]));
        }
    }
    if (!l->has_names) {
        return OK;
    }
    return late_files_import(l);
}

/* An account that knows files by their names goes on with them, since a mark does not cover those without a UID. */
static enum err late_source_open(struct late_import *l)
{
    struct account_job *j = l->job;
    enum err e = ERR_UNSUPPORTED;
    if (selection_has_source(&j->account->state)) { /* else job_source_open says what is wrong */
        e = seen_files_read(j, &j->seen);
    }
    if (e != ERR_UNSUPPORTED) {
        TRY(job_fail(j, e, NULL, "cannot read the recorded names of the account's old message files"));
    }
    j->prefers_files = seen_fact_holds(&j->seen, j, SEEN_ACCOUNT, "");
    TRY(job_source_open(j, true));
    l->has_names = e == OK && j->imap == NULL;
    if (j->prefers_files && j->imap != NULL && !j->run->force) {
        job_problem(
            j, "the account's mail was imported from files, but its source (the old server) has no --maildir any more; "
               "with --force, UIDs are compared instead, which may miss or duplicate messages that had no UID");
        return ERR_INVAL;
    }
    return OK;
}

void import_late(struct account_job *j)
{
    const struct buf empty = {.limit_bytes = JOB_LIST_BYTES_MAX};
    SCOPED(late_import_fini) struct late_import l = {.job = j, .found = empty, .old = empty, .facts = empty};
    if (late_source_open(&l) != OK) {
        return;
    }
    const enum err e = late_folders_import(&l);
    if (e != OK && j->problems == 0) {
        job_fail(j, e, NULL, "the import has stopped");
    }
    left_behind_find(j);
}
