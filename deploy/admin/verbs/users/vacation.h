/* A user's vacation reply. Users are named as they are stored. Results lie in the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/setting.pb-c.h"

extern const struct verb_cell verb_vacation_fields[];

/* *out is NULL if the user has none. */
MUST_CHECK enum err verb_vacation_get(struct verb *v, const char *user, const Pb__Vacation **out);
/* Gives the fields and the version. vacation may be NULL. It warns if the reply waits for the switch of a remote
 * account. */
void verb_vacation_give(struct verb *v, const Pb__ResolvedTarget *account, const Pb__Vacation *vacation);

/* Sets *out to what is to be stored in place of `old`. Either may be NULL: there is none. */
typedef enum err (*verb_vacation_edit)(struct verb *v, const Pb__Vacation *old, void *user, const Pb__Vacation **out);
/* Nothing is written if nothing changes. Fails as verb_setting_change does. */
MUST_CHECK enum err verb_vacation_change(struct verb *v, const char *name, verb_vacation_edit edit, void *user);
/* For an edit: checks the request's If-Match. */
MUST_CHECK enum err verb_vacation_precondition(struct verb *v, const Pb__Vacation *old);
/* Stores that of a file. Without `replace` a user's own stays. */
MUST_CHECK enum err verb_vacation_import(struct verb *v, const char *name, const Pb__Vacation *vacation, bool replace);
