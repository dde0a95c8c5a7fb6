/* Hashes the canonical form of a body (RFC 6376, 3.4.3 and 3.4.4), for signers and verifiers. Pure, and resumable at
 * every byte. */
#pragma once

#include <openssl/sha.h>

#include "proto/base/slice.h"

enum dkim_form { DKIM_SIMPLE, DKIM_RELAXED };
#define DKIM_FORMS 2

enum dkim_lines {
    DKIM_LINES_CRLF, /* a lone CR or LF is an octet like any other */
    DKIM_LINES_ANY   /* it ends a line, since it becomes CRLF when the message is sent */
};

struct dkim_body {
    enum dkim_form form;
    enum dkim_lines lines;
    /* Neither line ends nor white space count at an end, so they are held back until text follows. */
    uint64_t line_ends;
    bool space;
    bool after_cr;
    SHA256_CTX sha;
    uint64_t bytes;                     /* of the canonical form */
    uint8_t hash[SHA256_DIGEST_LENGTH]; /* after dkim_body_finish */
};

void dkim_body_init(struct dkim_body *b, enum dkim_form form, enum dkim_lines lines);
void dkim_body_write(struct dkim_body *b, struct slice bytes);
void dkim_body_finish(struct dkim_body *b);
