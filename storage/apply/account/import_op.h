/* Shared by the operations that import a remote account's mail. No session sees that mail, so all messages of a mailbox
 * have one MODSEQ, the mailbox's created_modseq, and changes leave no trace in its change index or its history. */
#pragma once

#include "storage/apply/account/remote_op.h"
#include "storage/mailbox/imported.h"
#include "storage/mailbox/pop3_entry.h"

struct import_target {
    struct op_account *account;
    Pb__Remote *remote;
    struct op_mailbox *mailbox;
};

/* Finds the account, if a run under this freeze may change it. ERR_NOTFOUND, ERR_PERM, ERR_STALE, ERR_LOCKED. */
MUST_CHECK enum err import_op_account(struct op_context *ox, uint64_t account, uint64_t freeze_id,
                                      struct import_target *out);
/* Then the mailbox. ERR_NOTFOUND unless an import has made it since the account became remote. */
MUST_CHECK enum err import_op_mailbox(struct op_context *ox, uint64_t mailbox, struct import_target *io);
/* Finds a switched account, if it takes late mail. ERR_NOTFOUND, ERR_PERM, ERR_LOCKED. */
MUST_CHECK enum err import_op_switched(struct op_context *ox, uint64_t account, struct import_target *out);

/* A request's Pop3Entry, which may be NULL. ERR_INVAL. */
MUST_CHECK enum err import_op_pop3(const Pb__Pop3Entry *given, struct pop3_entry *out);

/* For commit: the flags of a message. Keywords that are bad or find no room are added to *io_left_out instead. */
MUST_CHECK enum err import_op_flags(struct op_context *ox, struct op_mailbox *m, uint64_t flags, char *const *keywords,
                                    size_t n_keywords, struct flagset *out, uint32_t *io_left_out);
/* For commit, in the place of op_work. */
struct mailbox_work import_op_work(struct op_context *ox, struct op_mailbox *m);
/* For commit. An empty change token clears it. */
MUST_CHECK enum err import_op_change_token_set(struct op_context *ox, const struct op_mailbox *m,
                                               struct slice change_token);
