/* The Maildir files that a switched account has got, by their unique names (README.md). The switch stores them, and
 * `mail import --late` adds each late file by the request that stores its message. A set is a buffer of entries. */
#pragma once

#include "deploy/admin/migration/job/job.h"

struct seen_file {
    uint64_t name;   /* a hash */
    uint32_t number; /* among the files of this name, which copies share. With `name` it is the key */
    uint32_t folder; /* a hash of the name of the folder in which it was seen first */
};

/* What a set says besides. Each holds for one switch of the account. */
enum seen_fact {
    SEEN_ACCOUNT = 'a',     /* the account's source is read from files; its text is empty */
    SEEN_FOLDER = 'f',      /* the set has all files that the account has got from the folder with this name */
    SEEN_LEFT_BEHIND = 'l', /* --leave-behind of the switch has named this place */
    SEEN_CHOSEN = 'c',      /* `folder` is the first UID that a switch has chosen in the folder with this name */
    SEEN_CHOSEN_END = 'e',  /* and the one behind the last */
};

/* The UIDs that a switch has given to files without one. If it fails, the source may give them to other files. */
struct seen_chosen {
    uint32_t first;
    uint32_t end; /* 0: there are none */
};

#define SCOPED_SEEN_FILES(set) SCOPED_BUF(set, JOB_LIST_BYTES_MAX)

uint32_t seen_folder_hash(const struct reader_folder *folder);
/* Its number is 0. */
struct seen_file seen_file_of(const struct reader_folder *folder, const struct reader_message *m);
void seen_file_encode(const struct seen_file *f, uint8_t out[IMPORT_FILE_BYTES]);

struct seen_file *seen_files_list(const struct buf *set, size_t *out_n);
/* Adds the files of the list that have bytes and a UID below `uid_end`. */
MUST_CHECK enum err seen_files_add(struct buf *set, const struct reader_folder *folder, const struct reader_list *list,
                                   uint64_t uid_end);
MUST_CHECK enum err seen_fact_add(struct buf *set, const struct account_job *j, enum seen_fact fact, const char *text);
MUST_CHECK enum err seen_chosen_add(struct buf *set, const struct account_job *j, const char *folder,
                                    struct seen_chosen uids);
void seen_files_sort(struct buf *set);

/* --- for sorted sets --- */

/* The index of the first entry with this name or a later one. */
size_t seen_files_find(const struct buf *set, uint64_t name);
bool seen_files_have(const struct buf *set, const struct seen_file *f);
bool seen_fact_holds(const struct buf *set, const struct account_job *j, enum seen_fact fact, const char *text);
struct seen_chosen seen_chosen_find(const struct buf *set, const struct account_job *j, const char *folder);
/* Appends the entries of `found` that `seen` lacks in their folders, with numbers that `seen` has not used. As far as
 * `found` has more files of a name than `seen`, they go to `out_added`; the others have been moved. `out_moved` may be
 * NULL or `out_added`. */
MUST_CHECK enum err seen_files_compare(const struct buf *seen, const struct buf *found, struct buf *out_added,
                                       struct buf *out_moved);

/* --- in the cluster; these report nothing --- */

/* Gives the account's set, which is sorted, to an empty buffer. ERR_UNSUPPORTED: the cluster's level has none. */
MUST_CHECK enum err seen_files_read(struct account_job *j, struct buf *out);
/* Stores these entries, in their order. */
MUST_CHECK enum err seen_files_store(struct account_job *j, const struct buf *set);
/* For the switch: makes the account's set what the job has seen, if the cluster's level has sets. */
MUST_CHECK enum err seen_files_replace(struct account_job *j);
