/* Writes the commands of a session, and reads from the answers what later commands need. */
#pragma once

#include "bench/load/day/session.h"

/* Appends the text of the session's step to its output, with values for the placeholders of scripts.h. */
MUST_CHECK enum err command_write(struct session *s);
/* line: one of an answer, with its end. */
void command_learn(struct session *s, struct slice line);
