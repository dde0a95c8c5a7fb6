/* Makes a remote account's copy equal to its source (README.md). The job's source is open. All failures are reported as
 * the job's problems; an error is returned only where it is of no use to go on with the account. */
#pragma once

#include "deploy/admin/migration/import/size_check.h"
#include "deploy/admin/migration/job/job.h"

/* With `thorough` it also lists the folders whose change tokens are those of the last run. False: it has stopped before
 * it had gone through all folders. */
bool import_account(struct account_job *j, bool thorough);
/* Stores the job's bytes and its first problem for `account switch --status`. */
void import_run_note(struct account_job *j);
/* Opens the source of a switched account, and appends what that has got since. */
void import_late(struct account_job *j);

/* --- the steps --- */

struct import {
    struct account_job *job;
    struct job_copy copy;
    struct job_folders imported;
    struct buf stored; /* in a switch: the account's set of seen_files.h, as an earlier pass has left it */
    bool thorough;
    bool notes_files; /* a switch reads files */
    bool keeps_files; /* the cluster's level has such sets */
    bool folders_done;
};

/* Sends OpImportFolder with the job's account and freeze. It reports nothing. out may be NULL. */
MUST_CHECK enum err import_folder_send(struct account_job *j, Pb__OpImportFolder op,
                                       const Pb__OpImportFolderResult **out);
bool import_folder_is_current(const struct import *im, const struct reader_folder *folder);
MUST_CHECK enum err import_folder(struct import *im, const struct reader_folder *folder);
/* For a switch: adds the files of a folder that is current to the job's `seen`. import_folder adds those of others. */
MUST_CHECK enum err import_folder_files_note(struct import *im, const struct reader_folder *folder);
/* Removes a mailbox that the source lacks. */
MUST_CHECK enum err import_folder_remove(struct import *im, const Pb__ImportedFolder *folder);

/* Where messages go: into an imported mailbox, or as late mail. */
struct import_target {
    const struct reader_folder *folder; /* at the source; it was listed last */
    uint64_t mailbox;
    Pb__Late *late;           /* its mark follows the messages that are stored */
    uint32_t late_uid;        /* the mark passes this UID; 0: it stays */
    struct size_check *sizes; /* gets each body. Late mail that it doubts is not stored */
};
/* Copies these messages. */
MUST_CHECK enum err import_messages(struct account_job *j, const struct import_target *to,
                                    const struct reader_message *const *wanted, size_t n);
/* False: the source has given the message no UIDL that POP3 allows. */
bool import_pop3_entry(const struct reader_message *m, Pb__Pop3Entry *out);

MUST_CHECK enum err import_scripts(struct import *im);
MUST_CHECK enum err import_rights(struct import *im);
