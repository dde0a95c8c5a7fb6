/* What ReadAccount and ReadAccounts say of an account. */
#pragma once

#include "storage/method/read.h"

/* In the arena, and without the credentials if they have this version. Errors of account_get_live. */
MUST_CHECK enum err account_answer(struct read_context *rc, struct account_id a, uint64_t have_version,
                                   Pb__ReadAccountResult *out);
