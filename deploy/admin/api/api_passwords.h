/* Checks users' passwords for the API with the frontends' own code (frontend/auth), so that hashes, login URLs, sources
 * and the limits on wrong passwords are the same. That code needs fibers, so it has an event loop of its own here. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"
#include "deploy/config/config.h"

struct api_passwords;

/* Both outlive it. */
MUST_CHECK enum err api_passwords_open(const struct config *c, struct backend *backend, struct api_passwords **out,
                                       struct buf *why);
/* No check may be running. NULL is fine. */
void api_passwords_close(struct api_passwords *p);

/* Any thread; it blocks. Errors and *out are those of auth_login. It logs a refusal. */
MUST_CHECK enum err api_passwords_check(struct api_passwords *p, struct verb *v, const char *user,
                                        struct slice password, const char *client, struct account_ref *out);
/* As auth_login_record. */
void api_passwords_record(struct api_passwords *p, const struct account_ref *account);
