/* The public profile as verbs see it: what the directory has, and the caller's configuration (public_site.h). */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/zone/public_site.h"

/* The texts lie in the arena or in config. ERR_INVAL, with the reason in why: one of them is not well-formed. */
MUST_CHECK enum err verb_public_get(struct verb *v, const struct config *config, struct public_values *out,
                                    struct buf *why);
/* What mail programs are told, in the arena. Reports its failure. */
MUST_CHECK enum err verb_public_settings(struct verb *v, struct autoconfig_settings *out);
/* A setting's state for the audit log, in the arena; NULL without memory. */
const char *verb_public_state(struct verb *v, const Pb__Setting *setting);
