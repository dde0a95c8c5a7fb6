/* Checks what an operator typed, before it is sent. Each function prints what is wrong on stderr; `what` is the
 * command. */
#ifndef DEPLOY_PROGRAM_VERBS_INPUT_H
#define DEPLOY_PROGRAM_VERBS_INPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"

/* Names that are looked up. They may be ones that an earlier release has stored although no mail can reach them. An
 * address is user@domain, and with catch_all also @domain. */
MUST_CHECK bool old_domain_check(const char *what, const char *domain);
MUST_CHECK bool old_address_check(const char *what, const char *address, bool catch_all);
/* Names that are to be stored: mail must be able to reach them. */
MUST_CHECK bool old_new_domain_check(const char *what, const char *domain);
MUST_CHECK bool old_new_address_check(const char *what, const char *address, bool catch_all);
/* "5GiB" */
MUST_CHECK bool old_bytes(const char *what, const char *text, uint64_t *out);
/* tcp://HOST:PORT; ipc is taken for tests. */
MUST_CHECK bool old_url_check(const char *what, const char *url);

/* As old_fail. `missing` says what ERR_NOTFOUND means here. */
int old_missing(const char *what, const char *name, enum err e, const char *missing);

#endif /* DEPLOY_PROGRAM_VERBS_INPUT_H */
