/* A user's vacation setting (Vacation in proto/schema/setting.proto) as a Sieve script. The script is made for each
 * run, and is not among the account's scripts. */
#pragma once

#include "frontend/sieve_host/script_store.h"
#include "proto/schema/setting.pb-c.h"

/* Whether it answers at this time. */
bool script_vacation_is_active(const Pb__Vacation *vacation, int64_t now_s);
/* Puts the script into a chain (script_store_load_chain), behind the scripts named "before", if the account has a
 * vacation that is active now. Fails as settings_get does. */
MUST_CHECK enum err script_vacation_insert(struct backend *b, const struct account_ref *a, struct arena *arena,
                                           struct sieve_script chain[SCRIPT_CHAIN_MAX], uint32_t *io_n);
