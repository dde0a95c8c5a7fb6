/* Tells a frontend, in the result of its write, that a script of the user's is due (RFC 6785). So an account without
 * one costs no further call, and no frontend has to remember which accounts have one. */
#pragma once

#include "storage/apply/context/op.h"

/* The event lies in the arena. It is NULL if no script is named for the mailbox, and for a guest. */
MUST_CHECK enum err op_script_event(struct op_context *ox, const struct op_mailbox *m, Pb__ScriptEvent **out);
