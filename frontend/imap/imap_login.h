/* Shared by LOGIN and AUTHENTICATE. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* Tries the password and makes the tagged reply: OK [CAPABILITY ...], or NO with the reason's code. On success the
 * session is authenticated. mechanism is for the log. Says BYE after too many failures. Returns the reason. */
enum err imap_login(struct imap_session *s, struct auth_request request, const char *mechanism, struct arena *arena,
                    struct imap_reply *out_reply);
struct imap_reply imap_login_refusal(enum err why);

/* Password commands may run on this connection. */
bool imap_login_allowed(const struct imap_session *s);
