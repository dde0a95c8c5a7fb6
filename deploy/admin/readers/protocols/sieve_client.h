/* An account's scripts, from a source's ManageSieve server (RFC 5804). */
#pragma once

#include "deploy/admin/readers/protocols/server_link.h"

enum sieve_line_kind { SIEVE_LINE_STRING, SIEVE_LINE_OK, SIEVE_LINE_NO, SIEVE_LINE_BYE };

struct sieve_line {
    enum sieve_line_kind kind;
    struct slice text; /* the string, or what follows the status */
    bool active;       /* ACTIVE follows the string */
    bool unescaped;    /* the string is not valid, and can only be a name from Cyrus */
};

/* Parses one response to LISTSCRIPTS or GETSCRIPT. The result points into the text or the arena. ERR_PROTOCOL. */
MUST_CHECK enum err sieve_client_parse(struct slice text, struct arena *arena, struct sieve_line *out);

/* Sets the scripts of the account. A script that the server refuses is reported, and makes the account `partial`. */
MUST_CHECK enum err sieve_client_scripts(const struct source_account *account, struct arena *arena,
                                         struct reader_account *io, struct buf *why);
