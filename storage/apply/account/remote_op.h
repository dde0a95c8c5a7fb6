/* What operations may do with an account that is remote or frozen (storage/mailbox/remote.h). */
#pragma once

#include "storage/apply/context/op.h"
#include "storage/mailbox/remote.h"

/* The account's Remote at the entry's time, in the arena. An account without a row gets an empty one. */
MUST_CHECK enum err remote_op_get(struct op_context *ox, const struct op_account *a, Pb__Remote **out);
/* Whether the freeze with this id is valid for its owner. */
bool remote_op_freeze_is_valid(const struct op_context *ox, const Pb__Remote *r, uint64_t freeze_id);
/* ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err remote_op_check_source(const char *source);

/* For all that changes messages but the import. ERR_LOCKED: the account is remote or frozen. */
MUST_CHECK enum err remote_op_guard_mail(struct op_context *ox, const struct op_account *a);
/* For what makes, deletes or renames folders. ERR_LOCKED: the account is local and frozen. */
MUST_CHECK enum err remote_op_guard_folders(struct op_context *ox, const struct op_account *a);
