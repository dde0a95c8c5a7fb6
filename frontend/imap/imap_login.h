/* The beginning of a login, by LOGIN or AUTHENTICATE, and its end. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* Tries the password and makes the tagged reply: OK [CAPABILITY ...], or NO with the reason's code. On success the
 * session is authenticated. mechanism is for the log. Says BYE after too many failures. Returns the reason. */
enum err imap_login(struct imap_session *s, struct auth_request request, const char *mechanism, struct arena *arena,
                    struct imap_reply *out_reply);
struct imap_reply imap_login_refusal(enum err why);
/* At the greeting, and for a command that ends the login but not the connection: as if nobody had logged in yet. */
void imap_session_forget(struct imap_session *s);

/* Password commands may run on this connection. */
bool imap_login_allowed(const struct imap_session *s);
