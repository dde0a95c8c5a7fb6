#include "deploy/admin/migration/job/job.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/migration/job/cluster_reader.h"
#include "deploy/admin/migration/job/mixed_reader.h"
#include "deploy/admin/migration/job/shared_names.h"
#include "deploy/admin/migration/job/skipped_folders.h"
#include "deploy/admin/readers/lists.h"
#include "deploy/admin/readers/maildir/maildir_reader.h"
#include "deploy/admin/readers/protocols/protocols_reader.h"
#include "frontend/source/source.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define FINDINGS_TOLD_MAX 100    /* of each kind, for one account */
#define FROZEN_WAIT_MS_MAX 30000 /* for a source that throttles, under a freeze that ends by itself */
#define ADDRESSES_BYTES_MAX 2048
#define ACCOUNT_BYTES_MAX ((size_t)1 << 30)

void job_init(struct account_job *j, struct run_worker *w, struct selected_account *account)
{
    *j = (struct account_job){.run = w->run,
                              .worker = w,
                              .verb = w->verb,
                              .account = account,
                              .ref = {.id = account->id, .shard = account->shard}};
    snprintf(j->ref.name, sizeof(j->ref.name), "%s", account->name);
    arena_init(&j->arena, ACCOUNT_BYTES_MAX);
    buf_init(&j->addresses, ADDRESSES_BYTES_MAX);
    buf_init(&j->seen, JOB_LIST_BYTES_MAX);
}

void job_fini(struct account_job *j)
{
    job_source_close(j);
    buf_fini(&j->addresses);
    buf_fini(&j->seen);
}

void job_count(struct account_job *j, bool failed)
{
    run_count(&j->run->counts.failed, failed);
    run_count(&j->run->pace.done, 1);
    run_progress_show(j->run);
}

/* --- findings --- */

static void job_finding_add(void *user, enum reader_finding finding, const char *text)
{
    struct account_job *j = user;
    size_t *count = &j->notes;
    if (j->repeats) {
        return;
    }
    if (finding == READER_PROBLEM) {
        count = &j->problems;
        if (j->problems == 0) {
            snprintf(j->first_problem, sizeof(j->first_problem), "%.*s", REMOTE_ERROR_BYTES_MAX, text);
        }
    }
    if (++*count == FINDINGS_TOLD_MAX + 1) {
        text = "further findings of this kind are not shown";
    }
    if (!j->silent && *count <= FINDINGS_TOLD_MAX + 1) {
        run_finding_add(j->run, j->account->name, finding, text);
    }
}

__attribute__((format(printf, 3, 0))) static void job_finding_format(struct account_job *j, enum reader_finding finding,
                                                                     const char *format, va_list args)
{
    char text[JOB_WHY_BYTES_MAX];
    vsnprintf(text, sizeof(text), format, args);
    job_finding_add(j, finding, text);
}

void job_note(struct account_job *j, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    job_finding_format(j, READER_NOTE, format, args);
    va_end(args);
}

void job_problem(struct account_job *j, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    job_finding_format(j, READER_PROBLEM, format, args);
    va_end(args);
}

static void job_problem_in(struct account_job *j, const char *folder, struct slice text)
{
    if (folder == NULL) {
        job_problem(j, "%.*s", (int)text.n, (const char *)text.p);
    } else {
        job_problem(j, "%s: %.*s", folder, (int)text.n, (const char *)text.p);
    }
}

enum err job_fail_why(struct account_job *j, enum err e, const char *folder, const struct buf *why)
{
    if (e != OK) {
        job_problem_in(j, folder, why->len > 0 ? buf_slice(why) : slice_str(err_text(e)));
    }
    return e;
}

/* The refusals that all operations of the import share (proto/schema/migration.proto). */
static const char *job_error_text(enum err e)
{
    static const struct {
        enum err err;
        const char *text;
    } meanings[] = {
        {ERR_PERM, "the account is not remote any more: it has been switched from its old server to this cluster"},
        {ERR_LOCKED, "the account is frozen for its migration (see `pillarbox ctl account switch --status`)"},
        {ERR_STALE, "the account's freeze has ended, or another command has taken it over"},
        {ERR_BACKLOG, "less than a quarter of a node's disk is free, and archiving has freed no space for hours (see "
                      "`pillarbox ctl archive status`); run the import again later to resume it"},
    };
    for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++) {
        if (meanings[i].err == e) {
            return meanings[i].text;
        }
    }
    return err_text(e);
}

enum err job_fail(struct account_job *j, enum err e, const char *folder, const char *what)
{
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    if (e == OK) {
        return OK;
    }
    return job_fail_why(j, EXPLAIN(&why, e, "%s: %s", what, job_error_text(e)), folder, &why);
}

bool job_error_is_of_item(enum err e)
{
    return e == ERR_INVAL || e == ERR_LIMIT || e == ERR_CORRUPT || e == ERR_EXISTS || e == ERR_QUOTA;
}

/* --- the cluster --- */

enum err job_call(struct account_job *j, struct method_call call)
{
    SCOPED_REPLY(reply);
    return backend_account_call(j->verb->backend, &j->ref, call, slice_str(""), &j->verb->arena, &reply);
}

enum err job_remote_set(struct account_job *j, Pb__OpRemoteSet op, const Pb__OpRemoteSetResult **out)
{
    op.account = j->ref.id.v;
    op.freeze_id = j->freeze_id;
    return job_call(j, rpc_remote_set(&op, out));
}

static int imported_names_compare(const void *a, const void *b)
{
    return strcmp((*(Pb__ImportedFolder *const *)a)->name, (*(Pb__ImportedFolder *const *)b)->name);
}

enum err job_folders_read(struct account_job *j, bool late, struct job_folders *out)
{
    Pb__ReadImportFolders req = PB__READ_IMPORT_FOLDERS__INIT;
    SCOPED_BUF(all, ACCOUNT_BYTES_MAX);
    req.account = j->ref.id.v;
    req.late = late;
    do {
        const Pb__ReadImportFoldersResult *page = NULL;
        SCOPED_REPLY(reply);
        TRY(backend_account_call(j->verb->backend, &j->ref, rpc_import_folders(&req, &page), slice_str(""), &j->arena,
                                 &reply));
        TRY(buf_append(&all, page->folders, page->n_folders * sizeof(void *)));
        req.after = page->next;
    } while (req.after.len > 0);
    *out = (struct job_folders){.n = all.len / sizeof(void *)};
    if (out->n == 0) {
        return OK;
    }
    out->list = arena_dup(&j->arena, buf_slice(&all).p, all.len);
    TRY_ALLOC(out->list);
    qsort(out->list, out->n, sizeof(void *), imported_names_compare);
    return OK;
}

const Pb__ImportedFolder *job_folder_find(const struct job_folders *all, const char *name)
{
    const Pb__ImportedFolder key = {.name = (char *)(uintptr_t)name};
    const Pb__ImportedFolder *wanted = &key;
    if (all->n == 0) {
        return NULL;
    }
    Pb__ImportedFolder **found = bsearch(&wanted, all->list, all->n, sizeof(void *), imported_names_compare);
    return found != NULL ? *found : NULL;
}

enum err job_copy_open(struct account_job *j, struct job_copy *out)
{
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    arena_init(&out->arena, ACCOUNT_BYTES_MAX);
    TRY(job_fail_why(j, cluster_reader_open_account(j->verb, &j->ref, &out->reader), NULL, &why));
    TRY(job_fail_why(j, out->reader->ops->account(out->reader, &out->arena, &out->account, &why), NULL, &why));
    lists_account_sort(&out->account);
    return OK;
}

void job_copy_close(struct job_copy *c)
{
    mail_reader_close(&c->reader);
    arena_fini(&c->arena);
}

/* --- the source --- */

static enum err job_reader_open(struct account_job *j, struct reader_options *io_options, struct buf *why)
{
    const char *name = j->account->state.source;
    const Pb__Source *source = run_source(j->run, name);
    if (j->ref.id.v == 0) {
        return EXPLAIN(why, ERR_NOTFOUND, "%s", phrase_text(VERB_NO_USER));
    }
    if (name[0] == '\0') {
        return EXPLAIN(why, ERR_NOTFOUND,
                       "the account has no source, so the old server to read from is unknown (see `pillarbox ctl "
                       "account import --source`)");
    }
    if (source == NULL) {
        return EXPLAIN(
            why, ERR_NOTFOUND,
            "the account's source %s has been removed; define that old server again with `pillarbox ctl source add`",
            name);
    }
    TRY(source_user(j->verb->backend, j->account->name, &j->arena, &io_options->login));
    io_options->password = passwords_find(&j->run->passwords, j->account->name);
    const bool logs_in = source->user[0] != '\0' || j->run->passwords.entries.len > 0;
    if (source->imap == NULL || ((!logs_in || j->prefers_files) && source->maildir[0] != '\0')) {
        return maildir_reader_open(source, io_options, &j->source, why);
    }
    TRY(protocols_reader_open(j->run->sources.sources, source, io_options, &j->source, why));
    j->imap = protocols_reader_session(j->source);
    if (source->maildir[0] == '\0') {
        return OK;
    }
    return mixed_reader_wrap(source, io_options, &j->source);
}

enum err job_source_open(struct account_job *j, bool take_unrecorded)
{
    struct reader_options options = {
        .address = j->account->name, .take_unrecorded = take_unrecorded, .report = job_finding_add, .user = j};
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    options.wait_ms_max = j->run->wait_ms;
    if (j->freeze_id != 0 && j->account->state.freeze_end_ms != REMOTE_FREEZE_LASTS) {
        options.wait_ms_max = u64_min(options.wait_ms_max, FROZEN_WAIT_MS_MAX);
    }
    TRY(job_fail_why(j, job_reader_open(j, &options, &why), NULL, &why));
    TRY(job_fail_why(j, j->source->ops->account(j->source, &j->arena, &j->at_source, &why), NULL, &why));
    skipped_folders_drop(j, &options);
    TRY(job_fail(j, shared_names_translate(j, &options), NULL, "the owners of subscribed folders cannot be found"));
    lists_account_sort(&j->at_source);
    if (lists_mailbox_find(&j->at_source, "INBOX") == NULL) {
        job_problem(j, "the old server shows no INBOX for this account");
        return ERR_NOTFOUND;
    }
    return OK;
}

void job_source_close(struct account_job *j)
{
    mail_reader_close(&j->source);
    j->source = NULL;
    j->imap = NULL;
    j->n_skipped = 0;
    j->at_source = (struct reader_account){.n_folders = 0};
    arena_reset(&j->arena);
}

enum err job_list_again(struct account_job *j, const struct reader_folder *folder, struct arena *arena,
                        struct reader_list *out)
{
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    j->repeats = true;
    const enum err e = j->source->ops->list(j->source, folder, arena, out, &why);
    j->repeats = false;
    return e;
}

enum err job_pop3_read(struct account_job *j, struct reader_list *io_inbox, const struct reader_list *known,
                       struct arena *arena)
{
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    if (j->source->ops->pop3 != NULL) {
        for (struct reader_message *m = io_inbox->messages; m < io_inbox->messages + io_inbox->n; m++) {
            const struct reader_message *copy = lists_message_find(known, m->uid);
            if (m->uidl == NULL && copy != NULL && lists_same_message(m, copy)) {
                m->uidl = copy->uidl;
                m->place = copy->place;
            }
        }
        TRY(job_fail_why(j, j->source->ops->pop3(j->source, io_inbox, arena, &why), "INBOX", &why));
    }
    return job_fail(j, lists_places_reduce(io_inbox, arena), "INBOX",
                    "the POP3 order of the messages cannot be preserved");
}
