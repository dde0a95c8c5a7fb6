/* Copies all folders of one account below a folder of another, by cross copies (deploy/docs/adr/0018-cross-copies.md).
 *
 * No progress is stored. Each folder is compared with its copy by ReadDigests, and only what is missing is copied. So
 * a run can be repeated, and two may run at once. Flags are copied but not compared, since the new owner changes them.
 */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct verb_folder_copy {
    struct account_ref from;
    struct account_ref to;
    const char *parent; /* one component, outside the arena */
};

struct verb_folder_counts {
    uint64_t folders;
    uint64_t messages;
    uint64_t missing; /* messages that had no copy yet */
    uint64_t missing_bytes;
};

/* Only compares. */
MUST_CHECK enum err verb_folders_compare(struct verb *v, const struct verb_folder_copy *copy,
                                         struct verb_folder_counts *out);
/* Copies each folder until a comparison finds all its messages. Reports its failure. */
MUST_CHECK enum err verb_folders_copy(struct verb *v, const struct verb_folder_copy *copy,
                                      struct verb_folder_counts *out);
