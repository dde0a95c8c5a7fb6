/* This module warns about internationalised domains that exist in the directory in both their Unicode and their
 * ASCII spelling (storage/directory/directory.h). Both domains keep receiving mail, but the users of one are not
 * found under the other's name.
 *
 * Guarantees: The module only reads the directory, and logs each pair once per start.
 *
 * Threads: The thread that starts the node calls this module, which blocks while it reads all domains.
 *
 * Failures: An error is logged, and does not keep the node from starting. */
#pragma once

#include "storage/node/local/node_common.h"

/* Logs a warning for each internationalised domain that is stored in both its Unicode and its ASCII spelling. Call
 * it at startup, after the replicas have been opened. */
void idn_duplicates_log(const struct node_common *n);
