/* Translates between the names and the ids of a user's folders. */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct verb_folder_id {
    const char *name;
    uint64_t id;
};

/* The folders that can hold mail, ordered by name. */
struct verb_folder_ids {
    struct verb_folder_id *list;
    size_t n;
};

/* The result is allocated in the verb's arena. */
MUST_CHECK enum err verb_folder_ids_read(struct verb *v, const struct account_ref *owner, struct verb_folder_ids *out);
/* Returns 0 if no folder has the name. */
uint64_t verb_folder_id_of(const struct verb_folder_ids *folders, const char *name);
/* Returns NULL if no folder has the id. */
const char *verb_folder_name_of(const struct verb_folder_ids *folders, uint64_t id);
