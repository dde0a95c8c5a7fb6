#include "deploy/admin/migration/import/import.h"

#include <inttypes.h>

#include "deploy/admin/migration/import/seen_files.h"
#include "deploy/admin/readers/lists.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/namespace.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

static void import_fini(struct import *im)
{
    buf_fini(&im->stored);
    job_copy_close(&im->copy);
}

/* Files do not tell the namespace, so an earlier run may have had wrong options. Their default gives way if that run
 * had a problem. Anything else may be the operator's choice. */
static bool import_namespace_corrects(const struct import *im)
{
    struct account_job *j = im->job;
    const struct reader_account *here = &im->copy.account;
    if (j->imap != NULL ||
        (here->separator == j->at_source.separator && strcmp(here->prefix, j->at_source.prefix) == 0)) {
        return false;
    }
    if (here->separator == '.' && here->prefix[0] == '\0' && j->account->state.run_error[0] != '\0') {
        return true;
    }
    job_note(
        j,
        "the user's mail programs will see folder names with the prefix \"%s\" and the separator '%c', which differ "
        "from those on the old server; `pillarbox ctl user namespace` changes them",
        here->prefix, here->separator);
    return false;
}

/* Only until an import has stored a folder, so that a later choice of the operator stays. */
static enum err import_namespace(struct import *im)
{
    struct account_job *j = im->job;
    const char separator[2] = {j->at_source.separator, '\0'};
    struct folder_namespace names;
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    bool first = true;
    for (size_t i = 0; i < im->imported.n; i++) {
        first &= im->imported.list[i]->base_modseq == 0;
    }
    if (!first && !import_namespace_corrects(im)) {
        return OK;
    }
    TRY(job_fail_why(j, namespace_parse(j->at_source.prefix, separator, &names, &why), NULL, &why));
    if (j->run->dry_run) {
        return OK;
    }
    return job_fail(j, verb_namespace_set(j->verb, j->ref.shard, j->ref.id, j->ref.name, names), NULL,
                    "the account's IMAP namespace cannot be set");
}

/* --- folders --- */

static void import_work_announce(const struct import *im)
{
    struct account_job *j = im->job;
    uint64_t expected = 0;
    for (size_t i = 0; i < j->at_source.n_folders; i++) {
        const struct reader_folder *f = &j->at_source.folders[i];
        const Pb__ImportedFolder *copy = job_folder_find(&im->imported, f->name);
        if (!f->noselect && !import_folder_is_current(im, f)) {
            expected += u64_minus(f->messages, copy != NULL ? copy->messages : 0);
        }
    }
    run_count(&j->run->pace.expected, expected);
    run_count(&j->run->pace.opened, 1);
}

/* From the last name on, so that children go before their parents. */
static enum err import_folders_remove(struct import *im)
{
    for (size_t i = im->imported.n; i-- > 0; arena_reset(&im->job->verb->arena)) {
        const Pb__ImportedFolder *f = im->imported.list[i];
        if (lists_mailbox_find(&im->job->at_source, f->name) == NULL) {
            TRY(import_folder_remove(im, f));
        }
    }
    return OK;
}

static enum err import_folders_put(struct import *im)
{
    const struct reader_account *source = &im->job->at_source;
    for (size_t i = 0; i < source->n_folders; i++, arena_reset(&im->job->verb->arena)) {
        const struct reader_folder *f = &source->folders[i];
        if (!f->noselect && !import_folder_is_current(im, f)) {
            TRY(import_folder(im, f));
        } else if (!f->noselect && im->notes_files) {
            TRY(import_folder_files_note(im, f));
        }
    }
    return OK;
}

/* An earlier switch may have left marks of folders that the source lacks. The account has no files of these. */
static enum err import_facts_note(struct account_job *j)
{
    struct job_folders marks = {.n = 0};
    if (j->account->state.switched_ms != 0) {
        TRY(job_fail(j, job_folders_read(j, true, &marks), NULL, "the imported folders cannot be listed"));
    }
    for (size_t i = 0; i < marks.n; i++) {
        if (lists_mailbox_find(&j->at_source, marks.list[i]->name) == NULL) {
            TRY(seen_fact_add(&j->seen, j, SEEN_FOLDER, marks.list[i]->name));
        }
    }
    return seen_fact_add(&j->seen, j, SEEN_ACCOUNT, "");
}

/* --- subscriptions --- */

/* Does the action for the names that `from` has and `to` lacks. */
static enum err import_subscriptions_change(struct account_job *j, const struct reader_account *from,
                                            const struct reader_account *to, Pb__OpImportFolder__Action action)
{
    Pb__OpImportFolder op = PB__OP_IMPORT_FOLDER__INIT;
    op.action = action;
    for (size_t i = 0; i < from->n_subscriptions && !j->run->dry_run; i++) {
        if (lists_is_subscribed(to, from->subscriptions[i])) {
            continue;
        }
        op.name = (char *)(uintptr_t)from->subscriptions[i];
        const enum err e = job_fail(j, import_folder_send(j, op, NULL), op.name, "the subscription cannot be changed");
        if (!job_error_is_of_item(e)) {
            TRY(e);
        }
    }
    return OK;
}

static enum err import_subscriptions(struct import *im)
{
    struct account_job *j = im->job;
    if (!j->at_source.partial) {
        TRY(import_subscriptions_change(j, &im->copy.account, &j->at_source,
                                        PB__OP_IMPORT_FOLDER__ACTION__UNSUBSCRIBE));
    }
    return import_subscriptions_change(j, &j->at_source, &im->copy.account, PB__OP_IMPORT_FOLDER__ACTION__SUBSCRIBE);
}

/* --- the account --- */

/* Scripts and rights are written by operations that a local account takes too, so a run that a switch has overtaken
 * must stop before them. */
static enum err import_permission_check(struct account_job *j)
{
    const Pb__ReadAccountResult *row;
    TRY(verb_account_read(j->verb, j->ref.shard, j->ref.id, &row));
    if (row->remote == NULL || !row->remote->remote) {
        return ERR_PERM;
    }
    if (row->remote->frozen && row->remote->freeze_id != j->freeze_id) {
        return ERR_LOCKED;
    }
    return OK;
}

static enum err import_steps(struct import *im)
{
    struct account_job *j = im->job;
    if (j->freeze_id != 0) {
        const enum err e = seen_files_read(j, &im->stored);
        if (e != ERR_UNSUPPORTED) {
            TRY(job_fail(j, e, NULL, "cannot read the recorded names of the account's message files"));
        }
        im->keeps_files = e == OK;
    }
    TRY(job_copy_open(j, &im->copy));
    TRY(job_fail(j, job_folders_read(j, false, &im->imported), NULL, "the imported folders cannot be listed"));
    import_work_announce(im);
    TRY(import_namespace(im));
    TRY(import_folders_remove(im));
    TRY(import_folders_put(im));
    if (im->notes_files) {
        TRY(import_facts_note(j));
    }
    im->folders_done = true;
    TRY(import_subscriptions(im));
    TRY(job_fail(j, import_permission_check(j), NULL,
                 "the account's Sieve scripts and access rights are left unchanged"));
    TRY(import_scripts(im));
    return import_rights(im);
}

bool import_account(struct account_job *j, bool thorough)
{
    SCOPED(import_fini)
    struct import im = {.job = j, .thorough = thorough, .notes_files = j->freeze_id != 0 && j->imap == NULL};
    buf_init(&im.stored, JOB_LIST_BYTES_MAX);
    buf_reset(&j->seen);
    const enum err e = import_steps(&im);
    if (e != OK && j->problems == 0) {
        job_fail(j, e, NULL, "the import has stopped");
    }
    return im.folders_done;
}

void import_run_note(struct account_job *j)
{
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    if (j->run->dry_run || !selection_has_source(&j->account->state)) {
        return;
    }
    op.action = PB__OP_REMOTE_SET__ACTION__NOTE_RUN;
    op.run_bytes = j->bytes;
    op.run_error = j->first_problem;
    verb_audit(j->verb, j->account->name, "",
               arena_printf(&j->verb->arena, "source=%s bytes=%" PRIu64 " problems=%zu", j->account->state.source,
                            j->bytes, j->problems));
    job_fail(j, job_remote_set(j, op, NULL), NULL, "cannot record the result of this import run");
}
