/* The accounts of a domain, a page at a time. */
#pragma once

#include "deploy/admin/verbs/verb.h"

#define VERB_ACCOUNTS_PAGE 500

/* The numbers are 0 for a name without an account. */
struct verb_domain_account {
    const Pb__DirectoryItem *item;
    uint64_t quota_bytes;
    uint64_t used_bytes;
    uint64_t used_messages;
};

typedef enum err (*verb_accounts_visit)(struct verb *v, const struct verb_domain_account *page, size_t n, void *user);
/* domain: as it is stored. What a visit allocates lasts for that visit. */
MUST_CHECK enum err verb_domain_accounts(struct verb *v, const char *domain, verb_accounts_visit visit, void *user);
