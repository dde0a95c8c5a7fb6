/* Names of the directory as operators type them. An internationalised domain has two spellings; each is understood,
 * whichever is stored. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"

/* The spelling in which the directory has the domain, or ERR_NOTFOUND. In the arena, as all that comes from here. */
MUST_CHECK enum err verb_domain_find(struct verb *v, const char *domain, const char **out);
/* An address (or "@domain") for a request: with the domain as it is stored, else in the spelling for new ones. */
MUST_CHECK enum err verb_name(struct verb *v, const char *address, char **out);
/* What the directory knows of an address. */
MUST_CHECK enum err verb_resolve(struct verb *v, const char *address, const Pb__ReadResolveResult **out);
/* Whether the address leads to so many others that the result, which may be NULL, names none of them. */
bool verb_resolved_is_large(const Pb__ReadResolveResult *r);
/* The account of exactly this name: no alias, no detail. ERR_NOTFOUND. */
MUST_CHECK enum err verb_account_find(struct verb *v, const char *address, const Pb__ResolvedTarget **out);
/* The same, and it reports its failure. People often name an alias, so that is said, but not to a customer: it may
 * lead to another's user. */
MUST_CHECK enum err verb_user_find(struct verb *v, const char *address, const Pb__ResolvedTarget **out);
/* The domain in the spelling for new ones (that of DNS); as it was typed if IDNA does not know it. */
MUST_CHECK enum err verb_domain_new(struct verb *v, const char *domain, const char **out);
/* Whether the directory takes the two addresses for the same name. */
bool verb_name_same(struct verb *v, const char *x, const char *y);
/* The name as people write it, when it is stored otherwise; NULL: it is the same. */
const char *verb_name_for_people(struct verb *v, const char *name);
