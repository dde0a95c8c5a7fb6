/* Shared by the operations that make, rename or remove accounts, or change their credentials. */
#pragma once

#include "storage/apply/context/op.h"

/* Checks name and credentials of a new account. ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err account_op_check(const Pb__OpAccountCreate *req);
/* ERR_LIMIT. NULL is fine. */
MUST_CHECK enum err account_op_check_credentials(const Pb__Credentials *c);
/* Makes an account that does not exist, with INBOX and the special-use folders, all subscribed. */
MUST_CHECK enum err account_op_make(struct op_context *ox, const Pb__OpAccountCreate *req);

/* An account's name and credentials, in the call's arena. */
struct account_secret {
    struct slice name;
    const Pb__Credentials *credentials;
};
/* Reads them as they are. */
MUST_CHECK enum err account_op_secret(struct op_context *ox, const struct op_account *a, struct account_secret *out);
/* Stores others under a new version. The caller has checked their size. */
MUST_CHECK enum err account_op_secret_put(struct op_context *ox, struct op_account *a,
                                          const struct account_secret *secret);
/* The same under the present version, for a change that concerns no session and no remembered login. */
MUST_CHECK enum err account_op_secret_amend(struct op_context *ox, const struct op_account *a,
                                            const struct account_secret *secret);
/* What to store so that no session goes on: the same name and password. ERR_LIMIT. */
MUST_CHECK enum err account_op_secret_renewed(struct op_context *ox, const struct op_account *a,
                                              struct account_secret *out);
/* The same with a new name. by: the rename of a domain that gives it, or NULL. ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err account_op_secret_renamed(struct op_context *ox, const struct op_account *a, const char *name,
                                              Pb__DomainRename *by, struct account_secret *out);
/* Sets Credentials.domain_rename, unless the credentials would be too large with it. `rename` may be NULL. */
void account_op_note_domain_rename(Pb__DomainRename *rename, Pb__Credentials *io);

/* The account that the request is about, if it was removed and is kept. ERR_NOTFOUND, ERR_INVAL. */
MUST_CHECK enum err account_op_restorable(struct op_context *ox, uint64_t account, struct op_account **out);
/* Hands an account that lives or is kept to OpPurge. */
MUST_CHECK enum err account_op_erase(struct op_context *ox, struct op_account *a);
