/* Leads from a login name, in lower case, to the address of the user whose SETTING_LOGIN_NAMES has it. The rows are
 * written with that setting (settings.c), so they follow a rename and go with their user. */
#pragma once

#include "proto/schema/setting.pb-c.h"
#include "storage/directory/directory.h"

/* A view of the address. ERR_NOTFOUND, also for what is no login name. */
MUST_CHECK enum err dir_login_name_get(const struct store *s, struct slice name, struct slice *out_user);
/* Whether the setting may be stored. ERR_INVAL, ERR_LIMIT, ERR_EXISTS (another user has one of the names). */
MUST_CHECK enum err dir_login_names_check(const struct store *s, const Pb__Setting *setting);
MUST_CHECK enum err dir_login_names_put(const struct store *s, const Pb__Setting *setting);
/* Leaves the rows that lead to another user by now: a rename stores the new setting first. */
MUST_CHECK enum err dir_login_names_del(const struct store *s, const Pb__Setting *setting);
