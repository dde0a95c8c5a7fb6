/* An account's quota and use, as `user quota`, `user show` and `user usage` give them. */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct verb_usage {
    uint64_t used_bytes;
    uint64_t used_messages;
    uint64_t quota_bytes; /* 0: none */
    uint64_t quota_messages;
    uint64_t kept_bytes;
    uint64_t kept_messages;
};

struct verb_usage verb_usage_of(const Pb__ReadAccountResult *account);
bool verb_usage_has_quota(const struct verb_usage *u);
/* Of the quota that is nearer to its end, rounded down; 0 without one. */
uint64_t verb_usage_percent(const struct verb_usage *u);
/* For a cell's `shown`: "none" in a table. Scripts get the 0. */
const char *verb_quota_shown(const struct verb *v, uint64_t quota);

/* The cells that verb_usage_give fills. */
/* clang-format off */
#define VERB_USAGE_CELLS \
    {"user", CELL_TEXT, "Email address of the user."}, \
    {"used_bytes", CELL_BYTES, "Total size of the user's mail.", .title = "used"}, \
    {"quota_bytes", CELL_BYTES, "Maximum total size of the user's mail. 0 means unlimited.", .title = "quota"}, \
    {"used_messages", CELL_NUMBER, "Number of messages that the user stores.", .title = "messages"}, \
    {"quota_messages", CELL_NUMBER, \
     "Maximum number of messages that the user may store. 0 means unlimited.", .title = "message quota"}, \
    {"percent", CELL_NUMBER, \
     "Percentage of the quota in use. If both size and message count are limited, this is the higher of the two " \
     "percentages."}, \
    {"kept_bytes", CELL_BYTES, "Total size of the user's expunged mail that can still be restored.", .title = "kept"}, \
    {"kept_messages", CELL_NUMBER, "Number of the user's expunged messages that can still be restored."}
/* clang-format on */
/* give: verb_row or verb_fields. */
void verb_usage_give(struct verb *v, const char *user, const struct verb_usage *u,
                     void (*give)(struct verb *v, struct verb_value *values, size_t n));
