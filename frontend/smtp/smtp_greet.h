/* What HELO, EHLO and LHLO share: the client's name for itself, and the extensions on offer, taken from the commands'
 * descriptors. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"

/* The 220 with which a session begins. */
MUST_CHECK enum err smtp_greet_banner(struct smtp_session *s);
/* Begins the session. Any name is taken, as no mail may be refused for it (RFC 5321, 4.1.4): computers are called
 * "ASUS-PC Office". What is kept of it has no control characters. */
void smtp_greet_name(struct smtp_session *s, struct slice name, bool extended);
/* The same, and the reply to EHLO and LHLO. */
MUST_CHECK enum err smtp_greet_extended(struct smtp_session *s, struct slice args);
