/* Keeps a removed user's role and the tokens for the user's mailbox, so that `user restore` can return them. */
#pragma once

#include "deploy/admin/verbs/tokens/token.h"
#include "proto/schema/setting.pb-c.h"

/* Reads the user's grant and tokens into `io`, in the arena. `user` is the address as it is stored. */
MUST_CHECK enum err verb_tokens_keep(struct verb *v, const char *user, Pb__UserDirectory *io);
/* Gives the kept tokens to the restored user, and may be repeated. It skips, with a warning, each token that the
 * caller could not grant, and all tokens if the user's owner has changed since the removal. */
MUST_CHECK enum err verb_tokens_restore(struct verb *v, const char *user, const Pb__UserDirectory *kept);
