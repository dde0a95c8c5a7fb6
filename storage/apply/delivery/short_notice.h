/* Short notices of our own are stored in a full mailbox too, since its user hears of nothing else. Anybody can cause
 * them, so an account takes only SHORT_NOTICES_MAX of them in 30 days. A duplicate record counts them. */
#pragma once

#include "storage/apply/context/op.h"

#define SHORT_NOTICES_MAX 100

/* For a copy that the account has no room for: counts it, or gives ERR_QUOTA. For commit. */
MUST_CHECK enum err short_notice_admit(struct op_context *ox, const struct op_account *a, const Pb__Recipient *r,
                                       uint32_t bytes);
