#include "deploy/admin/migration/left_behind.h"

#include "deploy/admin/migration/count/count.h"
#include "deploy/admin/migration/import/seen_files.h"
#include "deploy/admin/migration/job/mixed_reader.h"
#include "deploy/admin/migration/maildir_owner.h"
#include "deploy/admin/readers/lists.h"
#include "proto/base/scope.h"

#define COUNT_BYTES_MAX ((size_t)256 << 20)
#define LAYOUTS 2

/* The folders of a source's files where IMAP is its reader: in its --layout, and in the other one. */
struct disk_folders {
    struct reader_account layouts[LAYOUTS];
};

/* disk: NULL for the places of the source's own reader. */
static const char *folder_origin(const struct reader_folder *f, const struct disk_folders *disk)
{
    if (f->noselect) {
        return NULL;
    }
    if (disk == NULL) {
        return f->origin;
    }
    for (size_t i = 0; i < LAYOUTS; i++) {
        const struct reader_folder *found = lists_mailbox_find(&disk->layouts[i], f->name);
        if (found != NULL) {
            return found->origin;
        }
    }
    return NULL;
}

/* The reader only says where each folder comes from. How many messages the folder has, the cluster says. */
static enum err copied_folders_list(struct account_job *j, const struct disk_folders *disk, struct count *io)
{
    struct job_folders stored = {.n = 0};
    if (io->numbers) {
        TRY(job_folders_read(j, false, &stored));
    }
    io->n_copied = 0;
    io->copied = arena_calloc(io->arena, j->at_source.n_folders + j->n_skipped + 1, sizeof(*io->copied));
    TRY_ALLOC(io->copied);
    for (const struct reader_folder *f = j->at_source.folders; f < j->at_source.folders + j->at_source.n_folders; f++) {
        const Pb__ImportedFolder *copy = job_folder_find(&stored, f->name);
        const char *origin = folder_origin(f, disk);
        if (origin != NULL) {
            io->copied[io->n_copied++] =
                (struct count_copied){origin, copy == NULL ? 0 : (uint32_t)copy->messages, false};
        }
    }
    for (size_t i = 0; i < j->n_skipped; i++) {
        const char *origin = folder_origin(&j->skipped[i], disk);
        if (origin != NULL) {
            io->copied[io->n_copied++] = (struct count_copied){origin, 0, true};
        }
    }
    return OK;
}

static const char *other_owner_ask(void *job, const char *path, const struct stat *st)
{
    return maildir_owner_find(job, path, st);
}

/* IMAP has brought the folders whatever --layout says. A path that is no Maildir is not counted, and that is a note. */
static enum err files_count_beside_imap(struct account_job *j, const Pb__Source *source, struct count *io,
                                        struct buf *why)
{
    SCOPED_BUF(reason, JOB_WHY_BYTES_MAX);
    SCOPED_BUF(ignored, JOB_WHY_BYTES_MAX);
    struct disk_folders disk = {0};
    const bool fs = source->layout == PB__SOURCE__LAYOUT__FS;
    const Pb__Source__Layout other = fs ? PB__SOURCE__LAYOUT__MAILDIR_PLUS_PLUS : PB__SOURCE__LAYOUT__FS;
    const enum err e = mixed_reader_folders(j->source, source->layout, io->arena, &disk.layouts[0], &reason);
    if (mixed_reader_folders(j->source, other, io->arena, &disk.layouts[1], &ignored) != OK && e != OK) {
        io->note = arena_printf(io->arena, "%.*s; the mail is counted only by IMAP", (int)reason.len,
                                (const char *)buf_slice(&reason).p);
        TRY_ALLOC(io->note);
        return OK;
    }
    io->beside_imap = true;
    TRY(copied_folders_list(j, &disk, io));
    return count_files(io, source->maildir, j->account->name, why);
}

static enum err source_count_steps(struct account_job *j, struct count *io, struct buf *why)
{
    const Pb__Source *source = run_source(j->run, j->account->state.source);
    TRY(copied_folders_list(j, NULL, io));
    if (j->imap == NULL) {
        return count_files(io, source->maildir, j->account->name, why);
    }
    TRY(count_imap(io, j->imap, why));
    if (source->maildir[0] == '\0') {
        return OK;
    }
    return files_count_beside_imap(j, source, io, why);
}

/* A count that fails is a problem, and gives what it has found. */
static struct count source_count(struct account_job *j, bool numbers, struct arena *arena)
{
    struct count c = {.numbers = numbers,
                      .leave_behind = verb_text(j->run->verb, "leave_behind"),
                      .owner_of = other_owner_ask,
                      .user = j,
                      .arena = arena};
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    const enum err e = source_count_steps(j, &c, &why);
    if (e != OK) {
        const struct slice reason = why.len > 0 ? buf_slice(&why) : slice_str(err_text(e));
        job_problem(j,
                    "the mail at the source cannot be counted, so it is unknown whether all mail was imported from the "
                    "old server: %.*s",
                    (int)reason.n, (const char *)reason.p);
    }
    return c;
}

static void count_finding_tell(struct account_job *j, const struct count_finding *f)
{
    if (f->allowed) {
        job_note(j, "%s (--leave-behind)", f->text);
    } else {
        job_problem(j, "%s", f->text);
    }
}

static void count_note_tell(struct account_job *j, const struct count *c)
{
    if (c->note != NULL) {
        job_note(j, "%s", c->note);
    }
}

/* The switch remembers the places of --leave-behind. */
static void count_findings_tell(struct account_job *j, struct count c)
{
    count_note_tell(j, &c);
    for (const struct count_finding *f = c.findings; f != NULL; f = f->next) {
        count_finding_tell(j, f);
        if (f->allowed) {
            job_fail(j, seen_fact_add(&j->seen, j, SEEN_LEFT_BEHIND, f->place), NULL,
                     "cannot record the value of --leave-behind");
        }
    }
}

static bool count_has_place(const struct count *c, const char *place)
{
    const struct count_finding *f = c->findings;
    while (f != NULL && strcmp(f->place, place) != 0) {
        f = f->next;
    }
    return f != NULL;
}

/* A folder that was made or renamed since the reader has listed them is no fault, so a second reader must miss it too.
 * If that one fails, the first count stands. */
static struct count source_count_again(struct account_job *j, struct count first)
{
    SCOPED(job_fini) struct account_job again;
    job_source_close(j);
    job_init(&again, j->worker, j->account);
    again.silent = true;
    again.prefers_files = j->prefers_files;
    if (job_source_open(&again, false) != OK) {
        return first;
    }
    again.problems = 0;
    const struct count second = source_count(&again, false, first.arena);
    return again.problems == 0 ? second : first;
}

void left_behind_find(struct account_job *j)
{
    SCOPED_ARENA(arena, COUNT_BYTES_MAX);
    const struct count first = source_count(j, false, &arena);
    const struct count second = first.n_findings[false] > 0 ? source_count_again(j, first) : first;
    count_note_tell(j, &first);
    for (const struct count_finding *f = first.findings; f != NULL; f = f->next) {
        if (!f->allowed && seen_fact_holds(&j->seen, j, SEEN_LEFT_BEHIND, f->place)) {
            job_note(j, "%s (--leave-behind of the switch allowed this)", f->text);
        } else if (count_has_place(&second, f->place)) {
            count_finding_tell(j, f);
        }
    }
}

void left_behind_count(struct account_job *j)
{
    SCOPED_ARENA(arena, COUNT_BYTES_MAX);
    count_findings_tell(j, source_count(j, j->problems == 0, &arena));
}

bool left_behind_is_none(struct account_job *j)
{
    SCOPED_ARENA(arena, COUNT_BYTES_MAX);
    j->silent = true;
    const struct count c = source_count(j, true, &arena);
    j->silent = false;
    if (j->problems > 0 || c.n_findings[false] > 0) {
        return false;
    }
    count_findings_tell(j, c);
    return true;
}
