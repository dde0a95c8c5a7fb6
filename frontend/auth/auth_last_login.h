/* Stores when users have logged in, without making a login wait. A login reads the stored time with the credentials.
 * Only if that is out of date (last_login_is_due) is the account noted here, and a thread writes a limited number of
 * notes each second, with one request for each shard. A note that is dropped is made again by the next login. */
#pragma once

#include "frontend/backend/backend.h"

struct auth_last_login;

MUST_CHECK enum err auth_last_login_open(struct backend *b, struct auth_last_login **out);
/* NULL is fine. */
void auth_last_login_close(struct auth_last_login *l);
/* Any thread. It does not wait for storage. */
void auth_last_login_note(struct auth_last_login *l, const struct account_ref *account);
