/* The work of one thread on one account: its two sides, and what it has found. */
#pragma once

#include "deploy/admin/migration/job/run.h"
#include "proto/mail/migration.h"

#define JOB_WHY_BYTES_MAX 4096
#define JOB_LIST_BYTES_MAX ((size_t)16 << 30) /* for the lists of one folder */

struct account_job {
    struct run *run;
    struct run_worker *worker;
    struct verb *verb;
    struct selected_account *account;
    struct account_ref ref;
    uint64_t freeze_id; /* 0: it does not freeze the account */
    struct arena arena;

    struct mail_reader *source; /* these two from job_source_open on; sorted as lists.h has it */
    struct reader_account at_source;
    struct reader_folder *skipped; /* by --skip-folders; `at_source` lacks them */
    size_t n_skipped;
    struct imap_client *imap; /* the session of `source`; NULL: it reads only files */
    bool prefers_files;       /* a source that has both is opened without its server */
    struct buf seen;          /* seen_files.h: what a switch is to store, or what `mail import --late` has read */

    bool silent;  /* findings are counted, but not told: a later pass will find them again */
    bool repeats; /* findings are not even counted */
    size_t problems;
    size_t notes;
    char first_problem[REMOTE_ERROR_BYTES_MAX + 1];
    uint64_t bytes;         /* copied */
    bool backlog_told;      /* it has said that it waits for the archive */
    bool scripts_announced; /* the directory has learnt from this job that the account has scripts */

    struct reader_sizes size_sample; /* for size_check.h */

    uint64_t uncopied_bytes; /* that a dry run would copy */
    uint64_t uncopied_messages;
    struct buf addresses; /* for customer_notes.h */
};

void job_init(struct account_job *j, struct run_worker *w, struct selected_account *account);
void job_fini(struct account_job *j);
/* Counts the account as done, and as failed if `failed`. */
void job_count(struct account_job *j, bool failed);

/* Any bytes may be in these texts. */
VERB_FORMAT(2) void job_note(struct account_job *j, const char *format, ...);
VERB_FORMAT(2) void job_problem(struct account_job *j, const char *format, ...);
/* These make a problem of an error, and return it; for OK they do nothing. `folder` is a stored name or NULL. */
enum err job_fail(struct account_job *j, enum err e, const char *folder, const char *what);
enum err job_fail_why(struct account_job *j, enum err e, const char *folder, const struct buf *why);
/* Whether an error of the cluster is about one folder or message alone, so that the work goes on with the others. */
bool job_error_is_of_item(enum err e);

/* A call on the account. The reply lies in the verb's arena. */
MUST_CHECK enum err job_call(struct account_job *j, struct method_call call);
/* Fills in the account and the freeze's id. out may be NULL. */
MUST_CHECK enum err job_remote_set(struct account_job *j, Pb__OpRemoteSet op, const Pb__OpRemoteSetResult **out);
/* ReadImportFolders, all pages, in the job's arena and in the order of their names. */
struct job_folders {
    Pb__ImportedFolder **list;
    size_t n;
};
MUST_CHECK enum err job_folders_read(struct account_job *j, bool late, struct job_folders *out);
/* NULL: there is none. */
const Pb__ImportedFolder *job_folder_find(const struct job_folders *all, const char *name);

/* These report their failures. */
MUST_CHECK enum err job_source_open(struct account_job *j, bool take_unrecorded);
void job_source_close(struct account_job *j);
/* Lists a folder of the source whose findings another list tells. It reports nothing. */
MUST_CHECK enum err job_list_again(struct account_job *j, const struct reader_folder *folder, struct arena *arena,
                                   struct reader_list *out);
/* The account as the cluster has it now. */
struct job_copy {
    struct mail_reader *reader;
    struct reader_account account; /* sorted */
    struct arena arena;
};
MUST_CHECK enum err job_copy_open(struct account_job *j, struct job_copy *out);
/* Takes a zeroed one too. */
void job_copy_close(struct job_copy *c);
/* Has the source set the UIDLs and places of its INBOX. `known`: the copy's list, if its UIDs mean the same messages.
 */
MUST_CHECK enum err job_pop3_read(struct account_job *j, struct reader_list *io_inbox, const struct reader_list *known,
                                  struct arena *arena);
