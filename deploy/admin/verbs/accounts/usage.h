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
    {"user", CELL_TEXT, "the user's address"}, \
    {"used_bytes", CELL_BYTES, "the size of the user's mail", .title = "used"}, \
    {"quota_bytes", CELL_BYTES, "its limit; 0: none", .title = "quota"}, \
    {"used_messages", CELL_NUMBER, "the number of messages", .title = "messages"}, \
    {"quota_messages", CELL_NUMBER, "its limit; 0: none", .title = "message quota"}, \
    {"percent", CELL_NUMBER, "of the quota that is nearer to its end"}, \
    {"kept_bytes", CELL_BYTES, "of expunged mail that can be brought back", .title = "kept"}, \
    {"kept_messages", CELL_NUMBER, "the same in messages"}
/* clang-format on */
/* give: verb_row or verb_fields. */
void verb_usage_give(struct verb *v, const char *user, const struct verb_usage *u,
                     void (*give)(struct verb *v, struct verb_value *values, size_t n));
