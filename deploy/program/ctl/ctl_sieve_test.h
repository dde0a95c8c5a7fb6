/* The message that `sieve test` reads, and what it prints of a run. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_SIEVE_TEST_H
#define DEPLOY_PROGRAM_CTL_CTL_SIEVE_TEST_H

#include "deploy/program/ctl/ctl.h"
#include "frontend/mail/held.h"
#include "frontend/sieve_host/script_host.h"

/* --- ctl_sieve_message.c --- */

/* Reads a message as people keep it: with LF or CRLF, and with or without the "From " line of an mbox. The path "-" is
 * stdin. *io_from is the envelope's sender. If it is NULL, it is taken from Return-Path, the mbox's line, or From. As
 * at a delivery the message then has it as its Return-Path. */
MUST_CHECK enum err ctl_sieve_message_read(const char *path, struct arena *arena, const char **io_from,
                                           struct held *out, struct buf *why);

/* --- ctl_sieve_print.c --- */

/* The `user` of a host whose trace is ctl_sieve_trace_print. */
struct ctl_sieve_trace {
    struct ctl *ctl;
    uint64_t rows;
};

void ctl_sieve_trace_print(void *user, const struct sieve_script *script, uint32_t line, struct slice text);
/* Prints the actions and the problem as members of an object. Fails as the host does. */
MUST_CHECK enum err ctl_sieve_result_print(struct ctl *c, const struct sieve_job *job,
                                           const struct sieve_result *result);

#endif /* DEPLOY_PROGRAM_CTL_CTL_SIEVE_TEST_H */
