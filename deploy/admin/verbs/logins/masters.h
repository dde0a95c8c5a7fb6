/* The domains of masters. Each domain has a setting with its masters' ids, which is removed with the domain. So a
 * domain or a master that is made again under an old name inherits nothing. Domains are as they are stored. */
#pragma once

#include "deploy/admin/verbs/directory/setting.h"

MUST_CHECK enum err verb_master_grant(struct verb *v, uint64_t master, const char *domain);
MUST_CHECK enum err verb_master_revoke(struct verb *v, uint64_t master, const char *domain);
/* In the arena. */
MUST_CHECK enum err verb_master_domains(struct verb *v, uint64_t master, struct verb_texts *out);
/* For the audit log: the master as `master add` would make it. NULL without memory. */
const char *verb_master_words(struct verb *v, const Pb__Master *master, struct verb_texts domains);
/* Moves the masters of a renamed domain to the new domain, which may have masters already. */
MUST_CHECK enum err verb_masters_follow(struct verb *v, const char *from, const char *to);
