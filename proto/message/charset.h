/* Character sets to UTF-8, as a stream. UTF-8, US-ASCII and Windows-1252 by own code, the rest by iconv. iconv loads
 * code by name, so it never gets a label from mail, only a name from the table in charset_label.c. That leaves out
 * ISO-2022-CN-EXT (CVE-2024-2961). */
#pragma once

#include <iconv.h>

#include "proto/base/buf.h"

enum msg_charset_kind {
    MSG_CHARSET_UTF8,
    MSG_CHARSET_ASCII, /* its 8-bit text is UTF-8 where it can be, and else Windows-1252 */
    MSG_CHARSET_CP1252,
    MSG_CHARSET_ICONV
};

#define MSG_CHARSET_CARRY_BYTES 16

struct msg_charset {
    enum msg_charset_kind kind;
    const char *name; /* static */
    iconv_t cd;
    const struct msg_charset_extension *extension; /* NULL: it has none */
    iconv_t extension_cd;                          /* opened for the first character that `cd` does not know */
    size_t carry_n;                                /* an incomplete character from the end of the last input */
    uint8_t carry[MSG_CHARSET_CARRY_BYTES];
};

/* iconv's name of the charset that text with this label is read in, or NULL. Case, punctuation, "x-" and an RFC 2231
 * language suffix do not matter, nor does the vendor's name before the number of a code page. */
const char *msg_charset_name(struct slice label);
/* The code point of an octet in Windows-1252. */
uint32_t msg_charset_cp1252(uint8_t octet);

/* ERR_CHARSET for a label that is not known, ERR_NOMEM. */
MUST_CHECK enum err msg_charset_open(struct msg_charset *c, struct slice label);
/* Whether iconv does the work. It is slow, and to open it may mean to load code. */
bool msg_charset_needs_iconv(struct slice label);
/* UTF-8 itself with U+FFFD for what is not: for unlabelled and unknown text. Needs no close. */
void msg_charset_open_utf8(struct msg_charset *c);
void msg_charset_close(struct msg_charset *c);
/* Whether the label would open the converter that c is. */
bool msg_charset_is(const struct msg_charset *c, struct slice label);
/* Bytes that are no character become U+FFFD. */
MUST_CHECK enum err msg_charset_feed(struct msg_charset *c, struct slice in, struct buf *out);
/* Ends the text (an incomplete character becomes U+FFFD) and makes the converter ready for another one. */
MUST_CHECK enum err msg_charset_finish(struct msg_charset *c, struct buf *out);
