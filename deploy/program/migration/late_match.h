/* Tells which files of a switched account's Maildir it has not got yet. The UIDs that the reader has chosen for
 * unrecorded files are not binding: the source may give one to a later message, which then lies below the folder's
 * mark, while the file that was copied lies above it. So files are compared with the account's messages. */
#ifndef DEPLOY_PROGRAM_MIGRATION_LATE_MATCH_H
#define DEPLOY_PROGRAM_MIGRATION_LATE_MATCH_H

#include "deploy/program/migration/job.h"

struct late_copy;

/* The messages of all folders, as they are before the run stores the first one. They are read when they are needed. */
struct late_match {
    struct account_job *job;
    struct job_copy account;
    struct late_copy *copies; /* by date */
    size_t n;
    uint32_t searches;
    struct arena arena;
};

struct late_match late_match_make(struct account_job *j);
void late_match_fini(struct late_match *l);

/* Sets for each message of the folder that was listed last whether it is to be stored. `known` is the folder's mark,
 * or NULL. It reports its failure. */
MUST_CHECK enum err late_match_folder(struct late_match *l, const struct reader_folder *folder,
                                      const struct reader_list *list, const Pb__ImportedFolder *known,
                                      bool *out_wanted);

#endif /* DEPLOY_PROGRAM_MIGRATION_LATE_MATCH_H */
