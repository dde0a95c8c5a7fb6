/* Keeps a removed user's role and the tokens for the user's mailbox, so that `user restore` can return them. */
#pragma once

#include "deploy/admin/verbs/tokens/token.h"
#include "proto/schema/setting.pb-c.h"

/* Fills in `tokens`, in the arena. `user` is the address as it is stored. */
MUST_CHECK enum err verb_tokens_keep(struct verb *v, const char *user, Pb__UserDirectory *io);
/* Gives the kept tokens to the restored user, and may be repeated. It skips with a warning those that the caller could
 * not grant, and all of them if the user has another owner now. */
MUST_CHECK enum err verb_tokens_restore(struct verb *v, const char *user, const Pb__UserDirectory *kept);
