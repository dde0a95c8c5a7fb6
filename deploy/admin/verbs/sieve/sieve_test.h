/* The message that `sieve test` reads, and the result of a run. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "frontend/mail/spool/spooled_message.h"
#include "frontend/sieve_host/script_host.h"

/* --- sieve_message.c --- */

/* Reads the input "file" as people keep messages: with LF or CRLF, and with or without the "From " line of an mbox.
 * *io_from is the envelope's sender. If it is NULL, it is taken from Return-Path, the mbox's line, or From. As at a
 * delivery the message then has it as its Return-Path. */
MUST_CHECK enum err verb_sieve_message_read(struct verb *v, const char **io_from, struct spooled_message *out,
                                            struct buf *why);

/* --- sieve_result.c --- */

extern const struct verb_cell verb_sieve_test_fields[];

/* The `user` of a host whose trace is verb_sieve_trace_row. */
struct verb_sieve_trace {
    struct verb *verb;
    uint64_t rows;
};

void verb_sieve_trace_row(void *user, const struct sieve_script *script, uint32_t line, struct slice text);
/* Gives the lists "actions" and "problems". Fails as the host does. */
MUST_CHECK enum err verb_sieve_result_give(struct verb *v, const struct sieve_job *job,
                                           const struct sieve_result *result);
