/* The quota that the new users of a domain get. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* 0: no limit. */
struct verb_quota {
    uint64_t bytes;
    uint64_t messages;
};

/* domain: as it is stored. No limits where none were set, or the node is too old to know of them. */
MUST_CHECK enum err verb_quota_default(struct verb *v, const char *domain, struct verb_quota *out);
/* For the audit log; NULL without memory. */
const char *verb_quota_words(struct verb *v, uint64_t bytes, uint64_t messages);
