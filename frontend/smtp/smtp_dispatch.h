/* Finds the command of a line, checks that it may run now, and runs it. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"

/* An error ends the session. */
MUST_CHECK enum err smtp_dispatch(struct smtp_session *s, struct slice line);
