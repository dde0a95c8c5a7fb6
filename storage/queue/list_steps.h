/* The progress of a queued message for large lists (deploy/docs/QUEUE.md). Each step of the expansion stores one row
 * with the members that it has served. Steps are numbered from 0 without gaps, and are deleted with their message. */
#pragma once

#include "storage/queue/queued.h"

#define LIST_STEP_KEY_BYTES 12 /* The length of a key after the table's letter. */

struct list_step_id {
    struct account_id account;
    uint64_t email;
    uint32_t number;
};

/* Returns a view of the step's members, as le64. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err list_step_get(const struct store *s, struct list_step_id id, struct slice *out);
/* Returns ERR_STALE unless the message has had exactly id.number steps. */
MUST_CHECK enum err list_step_check_next(const struct store *s, struct list_step_id id);
/* Stores the members in consecutive steps from id.number on, with up to LIST_STEP_MEMBERS_MAX in each. */
MUST_CHECK enum err list_steps_put(const struct store *s, struct list_step_id id, const uint64_t *members, size_t n);
MUST_CHECK enum err list_steps_del(const struct store *s, struct account_id account, uint64_t email);
