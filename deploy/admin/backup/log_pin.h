/* Has all nodes keep their logs while a backup runs (ReadBackupHold). A thread renews the pin, so it ends within a
 * minute after ctl is killed. */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct log_pin;

/* Returns when the nodes have answered, or have had their time. It is no error if they refuse. The pin shares the
 * client of v, which outlives it. */
MUST_CHECK enum err log_pin_open(const struct verb *v, struct log_pin **out);
/* Ends the pin. *h may be NULL. */
void log_pin_close(struct log_pin **h);
/* False: some node runs a program that knows no pin. */
bool log_pin_is_known(const struct log_pin *h);
/* Why a log may have been trimmed all the same, and what to do. In the arena. */
const char *log_pin_explain(const struct log_pin *h, struct arena *arena);
