/* What one user sees of the trace: the mail that has come for the account, and the mail that it has submitted. That
 * goes by the account's id, so a rename keeps the events, and the next holder of an address gets none. Pure. */
#pragma once

#include <stdbool.h>

#include "proto/schema/queue_admin.pb-c.h"

/* Whether the scope's user sees the event. If so, it loses others' names, folders, decisions and forwards. */
bool trace_user_narrow_event(const Pb__QueueScope *scope, Pb__TraceEvent *event);
