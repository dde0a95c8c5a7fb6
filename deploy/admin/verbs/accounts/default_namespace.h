/* The namespace that a domain gives its new users. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/mail/namespace.h"

/* domain: as it is stored. */
MUST_CHECK enum err verb_namespace_default(struct verb *v, const char *domain, struct folder_namespace *out);
/* Gives a new account the default of its domain. `previous`, which may be NULL, has got its own already; in the same
 * domain that saves a call. */
MUST_CHECK enum err verb_namespace_inherit(struct verb *v, const Pb__OpAccountCreate *previous,
                                           Pb__OpAccountCreate *io_row);
