/* One folder of an import: lists both sides, and sends the difference. */
#include <inttypes.h>

#include "deploy/admin/migration/import/import.h"
#include "deploy/admin/migration/import/seen_files.h"
#include "deploy/admin/readers/lists.h"
#include "proto/base/bytes.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/tree.h"

#define CHANGES_BYTES_MAX (96 * 1024) /* of one request */

enum err import_folder_send(struct account_job *j, Pb__OpImportFolder op, const Pb__OpImportFolderResult **out)
{
    op.account = j->ref.id.v;
    op.freeze_id = j->freeze_id;
    return job_call(j, rpc_import_folder(&op, out));
}

bool import_folder_is_current(const struct import *im, const struct reader_folder *folder)
{
    const Pb__ImportedFolder *copy = job_folder_find(&im->imported, folder->name);
    return !im->thorough && copy != NULL && copy->base_modseq != 0 && folder->change_token.n > 0 &&
           slice_eq(pb_slice(copy->change_token), folder->change_token) && copy->special_use == folder->special_use &&
           seen_chosen_find(&im->stored, im->job, folder->name).end == 0;
}

struct folder_import {
    struct import *import;
    struct account_job *job;
    const char *name;
    const struct reader_folder *folder; /* at the source */
    const Pb__ImportedFolder *imported; /* NULL: there is no such mailbox yet */
    struct reader_list source;
    struct reader_list copy;
    struct seen_chosen chosen; /* by an earlier pass */
    uint64_t mailbox;
    struct arena arena;
    struct size_check sizes;

    /* The next OpImportChange. */
    Pb__ImportedChange *changes[OP_UIDS_MAX];
    size_t n_changes;
    size_t n_keywords;
    size_t changes_bytes;
};

static void folder_import_fini(struct folder_import *f)
{
    arena_fini(&f->arena);
    size_check_fini(&f->sizes);
}

static enum err copy_list(struct folder_import *f)
{
    struct job_copy *c = &f->import->copy;
    const struct reader_folder *folder = lists_mailbox_find(&c->account, f->name);
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    if (f->imported == NULL || f->imported->messages == 0 || folder == NULL) {
        return OK;
    }
    return job_fail_why(f->job, c->reader->ops->list(c->reader, folder, &f->arena, &f->copy, &why), f->name, &why);
}

/* --- after `account switch --back` --- */

static bool came_while_local(const struct folder_import *f, const struct reader_message *m)
{
    return m->saved_s >= (int64_t)(f->job->account->state.switched_ms / 1000);
}

static bool source_has(const struct folder_import *f, const struct reader_message *m)
{
    const struct reader_message *there = lists_message_find(&f->source, m->uid);
    return f->source.uidvalidity == f->copy.uidvalidity && there != NULL && lists_same_message(there, m);
}

/* Without an export the source gives the same UIDs to other messages, so a UID that it has used proves nothing. The
 * export's MODSEQ does, and so does one of its new messages. */
static bool export_was_installed(const struct folder_import *f)
{
    bool found = f->source.uidvalidity == f->copy.uidvalidity && f->source.highestmodseq >= f->imported->modseq &&
                 f->source.highestmodseq >= IMPORT_MODSEQ_HEAD_START;
    for (size_t i = f->copy.n; i > 0 && !found; i--) {
        const struct reader_message *m = &f->copy.messages[i - 1];
        found = m->saved_s > (int64_t)(f->job->account->state.switched_ms / 1000) && source_has(f, m);
    }
    return found;
}

static bool source_has_expunged(const struct folder_import *f, const struct reader_message *m)
{
    return m->uid < f->source.uidnext && lists_message_find(&f->source, m->uid) == NULL;
}

/* Whether the mailbox has mail from the time when the account was local, which only the operator may throw away. */
static bool only_copy_is_here(struct folder_import *f)
{
    size_t n = 0;
    if (f->imported == NULL || f->imported->base_modseq != 0 || f->job->run->drops_mail) {
        return false;
    }
    const bool installed = export_was_installed(f);
    for (const struct reader_message *m = f->copy.messages; m < f->copy.messages + f->copy.n; m++) {
        n += came_while_local(f, m) && !source_has(f, m) && !(installed && source_has_expunged(f, m));
    }
    if (n > 0) {
        job_problem(f->job,
                    "%s: %zu messages arrived while the account was local (served by this cluster), and the old server "
                    "lacks them; save them with `pillarbox ctl mail export`, and remove them with `pillarbox ctl mail "
                    "import --force`",
                    f->name, n);
    }
    return n > 0;
}

/* --- changes of messages that the copy has --- */

static enum err changes_flush(struct folder_import *f)
{
    struct account_job *j = f->job;
    Pb__OpImportChange op = PB__OP_IMPORT_CHANGE__INIT;
    const Pb__OpImportChangeResult *done = NULL;
    op.account = j->ref.id.v;
    op.freeze_id = j->freeze_id;
    op.mailbox = f->mailbox;
    op.changes = f->changes;
    op.n_changes = f->n_changes;
    f->n_changes = f->n_keywords = f->changes_bytes = 0;
    if (op.n_changes == 0) {
        return OK;
    }
    TRY(job_fail(j, job_call(j, rpc_import_change(&op, &done)), f->name, "the folder's messages cannot be changed"));
    run_count(&j->run->counts.updated, done->updated);
    run_count(&j->run->counts.removed, done->removed);
    if (done->keywords_left_out > 0) {
        job_problem(j, "%s: some keywords are left out, because they are invalid or the folder has too many", f->name);
    }
    arena_reset(&j->verb->arena);
    return OK;
}

static enum err change_add(struct folder_import *f, const Pb__ImportedChange *change)
{
    struct account_job *j = f->job;
    if (j->run->dry_run) {
        run_count(change->remove ? &j->run->counts.removed : &j->run->counts.updated, 1);
        return OK;
    }
    if (f->n_changes == OP_UIDS_MAX || f->changes_bytes > CHANGES_BYTES_MAX ||
        f->n_keywords + change->n_keywords > IMPORT_CHANGE_KEYWORDS_MAX) {
        TRY(changes_flush(f));
    }
    f->changes[f->n_changes] = arena_dup(&f->arena, change, sizeof(*change));
    TRY_ALLOC(f->changes[f->n_changes]);
    f->n_changes++;
    f->n_keywords += change->n_keywords;
    f->changes_bytes += protobuf_c_message_get_packed_size(&change->base);
    return OK;
}

static enum err message_update(struct folder_import *f, const struct reader_message *m,
                               const struct reader_message *copy)
{
    Pb__ImportedChange change = PB__IMPORTED_CHANGE__INIT;
    Pb__Pop3Entry entry;
    change.uid = m->uid;
    if (!lists_same_flags(m, copy)) {
        change.set_flags = true;
        change.flags = m->flags;
        TRY(lists_keywords_split(m->keywords, &f->arena, &change.keywords, &change.n_keywords));
    }
    if (import_pop3_entry(m, &entry) && (m->place != copy->place || !slice_eq_str(pb_slice(entry.uidl), copy->uidl))) {
        change.pop3 = arena_dup(&f->arena, &entry, sizeof(entry));
        TRY_ALLOC(change.pop3);
    }
    if (!change.set_flags && change.pop3 == NULL) {
        return OK;
    }
    return change_add(f, &change);
}

/* Two files may have one date and size, so a copy under a UID that was chosen is replaced. */
static bool copy_stays(const struct folder_import *f, const struct reader_message *m, const struct reader_message *copy)
{
    if (m == NULL) {
        return false;
    }
    if (m->internal_s == 0 && m->size == 0) { /* the file is unreadable */
        return true;
    }
    return lists_same_message(m, copy) && (m->uid < f->chosen.first || m->uid >= f->chosen.end);
}

/* Gives the messages whose bodies are wanted. */
static enum err changes_send(struct folder_import *f, const struct reader_message **out_wanted, size_t *out_n)
{
    size_t n = 0;
    for (struct reader_message *copy = f->copy.messages; copy < f->copy.messages + f->copy.n; copy++) {
        const struct reader_message *m = lists_message_find(&f->source, copy->uid);
        Pb__ImportedChange removal = PB__IMPORTED_CHANGE__INIT;
        removal.uid = copy->uid;
        removal.remove = true;
        if (copy_stays(f, m, copy)) {
            TRY(message_update(f, m, copy));
        } else {
            TRY(change_add(f, &removal));
        }
    }
    TRY(changes_flush(f));
    for (const struct reader_message *m = f->source.messages; m < f->source.messages + f->source.n; m++) {
        const struct reader_message *copy = lists_message_find(&f->copy, m->uid);
        if (copy == NULL || !copy_stays(f, m, copy)) {
            out_wanted[n++] = m;
        }
    }
    *out_n = n;
    return OK;
}

/* Stores the estimates of the doubts that were checked last, and forgets the doubts. */
static enum err estimates_send(struct folder_import *f)
{
    size_t n;
    const struct reader_measure *doubts = size_check_doubts(&f->sizes, &n);
    for (size_t i = 0; i < n && !f->job->run->dry_run; i++) {
        Pb__ImportedChange change = PB__IMPORTED_CHANGE__INIT;
        change.uid = doubts[i].message->uid;
        change.estimate = size_check_estimate(&f->sizes, &doubts[i]);
        if (change.estimate != 0) {
            TRY(change_add(f, &change));
        }
    }
    buf_reset(&f->sizes.measures);
    return changes_flush(f);
}

/* A body that may be cut short stays, since it is better than none. The next run finds that its size differs. */
static enum err bodies_copy(struct folder_import *f, const struct reader_message *const *wanted, size_t n_wanted)
{
    const struct import_target to = {.folder = f->folder, .mailbox = f->mailbox, .sizes = &f->sizes};
    size_t n;
    TRY(import_messages(f->job, &to, wanted, n_wanted));
    const bool checked = size_check_run(&f->sizes) == OK;
    const struct reader_measure *doubts = size_check_doubts(&f->sizes, &n);
    for (size_t i = 0; i < n && checked; i++) {
        if (size_check_estimate(&f->sizes, &doubts[i]) == 0) {
            size_check_refuse(&f->sizes, &doubts[i]);
        }
    }
    return estimates_send(f);
}

/* --- the mailbox --- */

static bool must_be_replaced(const struct folder_import *f)
{
    const Pb__ImportedFolder *old = f->imported;
    return old != NULL && (old->base_modseq == 0 || old->uidvalidity != f->source.uidvalidity ||
                           old->uidnext > f->source.uidnext || f->source.highestmodseq >= old->base_modseq);
}

static void mailbox_refusal_tell(const struct folder_import *f, enum err e)
{
    if (e == ERR_LIMIT) {
        job_problem(f->job,
                    "%s: the folder cannot be stored: a name may have at most %d levels of %d bytes each, and an "
                    "account at most %d folders; rename the folder on the old server",
                    f->name, NAME_DEPTH_MAX, NAME_COMPONENT_BYTES_MAX, TREE_NODES_MAX);
    } else {
        job_fail(f->job, e, f->name, "the folder cannot be stored");
    }
}

static enum err mailbox_put(struct folder_import *f)
{
    struct account_job *j = f->job;
    Pb__OpImportFolder op = PB__OP_IMPORT_FOLDER__INIT;
    const Pb__OpImportFolderResult *put = NULL;
    op.name = (char *)(uintptr_t)f->name;
    op.uidvalidity = f->source.uidvalidity;
    op.uidnext = f->source.uidnext;
    op.base_modseq = f->source.highestmodseq + IMPORT_MODSEQ_HEAD_START;
    op.special_use = f->folder->special_use;
    op.replace = must_be_replaced(f);
    if (!j->run->dry_run) {
        const enum err e = import_folder_send(j, op, &put);
        if (e != OK) {
            mailbox_refusal_tell(f, e);
            return e;
        }
        f->mailbox = put->mailbox;
    }
    if (op.replace) {
        run_count(&j->run->counts.removed, f->copy.n);
        f->copy.n = 0;
    }
    return OK;
}

/* A folder with a damaged side file gets none, so that each run names the file. */
static enum err change_token_store(struct folder_import *f)
{
    Pb__OpImportFolder op = PB__OP_IMPORT_FOLDER__INIT;
    if (f->job->run->dry_run || f->folder->change_token.n == 0 || f->source.unrecorded_uid != 0 || f->source.damaged) {
        return OK;
    }
    op.action = PB__OP_IMPORT_FOLDER__ACTION__CHANGE_TOKEN;
    op.name = (char *)(uintptr_t)f->name;
    op.uidvalidity = f->source.uidvalidity;
    op.change_token = pb_bytes(f->folder->change_token);
    return job_fail(f->job, import_folder_send(f->job, op, NULL), f->name, "the folder cannot be stored");
}

/* Comes before the copies. A chosen UIDVALIDITY changes with the files, and needs no fact. */
static enum err chosen_uids_note(struct folder_import *f)
{
    struct seen_chosen uids = {f->source.unrecorded_uid, f->source.uidnext};
    SCOPED_SEEN_FILES(facts);
    if (f->job->freeze_id == 0 || uids.first == 0) {
        return OK;
    }
    if (!f->import->keeps_files) {
        job_note(f->job,
                 "%s has files without a UID; while the cluster is below feature level %d, `mail import --late` can "
                 "miss mail "
                 "to which the source gives the UIDs %" PRIu32 " to %" PRIu32,
                 f->name, LEVEL_LATE_FILES, uids.first, uids.end - 1);
        return OK;
    }
    if (f->source.uidvalidity == f->source.chosen_uidvalidity) {
        return OK;
    }
    if (f->chosen.end != 0) {
        uids = (struct seen_chosen){u32_min(uids.first, f->chosen.first), u32_max(uids.end, f->chosen.end)};
    }
    TRY(seen_chosen_add(&facts, f->job, f->name, uids));
    TRY(buf_append_slice(&f->job->seen, buf_slice(&facts)));
    return job_fail(f->job, seen_files_store(f->job, &facts), f->name,
                    "cannot record the UIDs of the folder's new files");
}

static enum err mailbox_sync(struct folder_import *f)
{
    struct account_job *j = f->job;
    const size_t problems_before = j->problems;
    const struct reader_message **wanted = arena_calloc(&f->arena, f->source.n + 1, sizeof(void *));
    size_t n;
    TRY_ALLOC(wanted);
    TRY(mailbox_put(f));
    TRY(chosen_uids_note(f));
    const bool sizes_known = size_check_copies(&f->sizes, &f->source, &f->import->copy, &f->copy) == OK;
    TRY(estimates_send(f));
    if (!sizes_known) {
        return OK;
    }
    if (strcmp(f->name, "INBOX") == 0 && job_pop3_read(j, &f->source, &f->copy, &f->arena) != OK) {
        for (size_t i = 0; i < f->source.n; i++) { /* the mail is copied all the same */
            f->source.messages[i].uidl = NULL;
        }
    }
    TRY(changes_send(f, wanted, &n));
    TRY(bodies_copy(f, wanted, n));
    if (j->problems > problems_before) {
        return OK;
    }
    return change_token_store(f);
}

/* New UIDs replace the whole copy, and the failure that hides the source's UIDs may hide its bodies too. */
static bool copy_waits_for_uids(const struct folder_import *f)
{
    const bool chosen = f->copy.uidvalidity - READER_CHOSEN_UIDVALIDITY_MIN < READER_CHOSEN_UIDVALIDITIES;
    return f->source.uids_unreadable && f->copy.n > 0 && !chosen && !f->job->run->force;
}

static struct folder_import folder_import_make(struct import *im, const char *name)
{
    struct folder_import f = {.import = im, .job = im->job, .name = name, .sizes = size_check_make(im->job, name)};
    f.imported = job_folder_find(&im->imported, name);
    if (f.imported != NULL && f.imported->mailbox == 0) {
        f.imported = NULL;
    }
    f.chosen = seen_chosen_find(&im->stored, im->job, name);
    arena_init(&f.arena, JOB_LIST_BYTES_MAX);
    return f;
}

static enum err files_note(struct account_job *j, const struct reader_folder *folder, const struct reader_list *list,
                           uint32_t uidnext)
{
    TRY(seen_files_add(&j->seen, folder, list, uidnext));
    return seen_fact_add(&j->seen, j, SEEN_FOLDER, folder->name);
}

/* The copy has no file without a UID. The comparison tells of a folder that has changed since, or cannot be listed. */
enum err import_folder_files_note(struct import *im, const struct reader_folder *folder)
{
    const Pb__ImportedFolder *copy = job_folder_find(&im->imported, folder->name);
    struct reader_list list;
    SCOPED_ARENA(arena, JOB_LIST_BYTES_MAX);
    if (job_list_again(im->job, folder, &arena, &list) != OK ||
        (list.uidvalidity != copy->uidvalidity && copy->messages > 0)) {
        return OK;
    }
    if (copy->messages == 0) {
        list.n = 0;
    }
    return files_note(im->job, folder, &list, copy->uidnext);
}

enum err import_folder(struct import *im, const struct reader_folder *folder)
{
    struct account_job *j = im->job;
    SCOPED(folder_import_fini) struct folder_import f = folder_import_make(im, folder->name);
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    f.folder = folder;
    if (job_fail_why(j, j->source->ops->list(j->source, folder, &f.arena, &f.source, &why), f.name, &why) != OK) {
        return OK;
    }
    TRY(copy_list(&f));
    if (f.source.uidvalidity == 0 && f.source.n == 0 && f.copy.n > 0 && j->freeze_id == 0) {
        job_note(j,
                 "%s: the source (the old server) has lost the folder's UIDs; the imported folder stays unchanged "
                 "until the source assigns new UIDs",
                 f.name);
        return OK;
    }
    if (copy_waits_for_uids(&f)) {
        job_note(j,
                 "%s: the imported folder stays as it is until the UIDs can be read on the old server, or until you "
                 "run `account switch --force`",
                 f.name);
        return OK;
    }
    if (only_copy_is_here(&f)) {
        return OK;
    }
    if (f.source.uidvalidity == 0) {
        f.source.uidvalidity = f.source.chosen_uidvalidity;
    }
    const enum err e = mailbox_sync(&f);
    if (im->notes_files && f.mailbox != 0) {
        TRY(files_note(j, folder, &f.source, f.source.uidnext));
    }
    return job_error_is_of_item(e) ? OK : e;
}

enum err import_folder_remove(struct import *im, const Pb__ImportedFolder *folder)
{
    struct account_job *j = im->job;
    Pb__OpImportFolder op = PB__OP_IMPORT_FOLDER__INIT;
    SCOPED(folder_import_fini) struct folder_import f = folder_import_make(im, folder->name);
    if (folder->base_modseq == 0) {
        TRY(copy_list(&f));
    }
    if (only_copy_is_here(&f)) {
        return OK;
    }
    op.action = PB__OP_IMPORT_FOLDER__ACTION__REMOVE;
    op.name = folder->name;
    if (!j->run->dry_run) {
        const enum err e = import_folder_send(j, op, NULL);
        if (e != ERR_NONEMPTY && e != ERR_NOTFOUND) { /* it is a parent; it has gone with its last child */
            TRY(job_fail(j, e, f.name, "the folder cannot be removed"));
        }
    }
    run_count(&j->run->counts.removed, folder->messages);
    return OK;
}
