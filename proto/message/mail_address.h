/* One mail address, local-part "@" domain (RFC 5321, 4.1.2; RFC 6531, 3.3): how it is split, checked, quoted, spelled
 * for DNS and compared. No other code looks for the "@". Lists of addresses in header fields are read by address.h and
 * author.h. Pure; any thread. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/phrase.h"
#include "proto/message/domain_name.h"

#define MAIL_LOCAL_RFC_BYTES_MAX 64 /* RFC 5321, 4.5.3.1.1: what we make keeps to it */
#define MAIL_LOCAL_BYTES_MAX 255    /* what we take: other servers' return addresses are longer than 64 */
#define MAIL_LOCAL_HOSTED_BYTES_MAX 128

/* Views of the text that was split. */
struct mail_address {
    struct slice local; /* with the quotes that the text had; all of a text without "@" */
    struct slice domain;
    bool has_at;
};

/* --- splitting; nothing is checked --- */

/* At the last "@", since a quoted local part may have others. */
struct mail_address mail_address_split(struct slice text);
struct mail_address mail_address_split_str(const char *text);
/* What follows the last "@". A text without one is taken for a domain, and returned. */
const char *mail_address_domain(const char *text);
/* Whether the text has an "@", and so is meant as an address, not as a domain or a bare name. */
bool mail_address_has_at(struct slice text);
/* "@domain", which stands for all addresses of the domain. */
bool mail_address_is_whole_domain(const char *text);
/* Whether it begins as our SRS addresses do, with or without a quote. */
bool mail_address_is_srs(struct slice text);

/* --- checking --- */

enum mail_address_syntax {
    /* Safe in any header field and for any server: an ASCII dot-atom of up to 64 octets, at DOMAIN_REMOTE with a dot.
     */
    MAIL_ADDRESS_PLAIN,
    /* Mail can leave for it: a local part as RCPT has it, at DOMAIN_REMOTE. */
    MAIL_ADDRESS_REMOTE,
    /* Mail can arrive for it, so it may become a user or an alias: a local part without its quoting, at DOMAIN_HOSTED.
     */
    MAIL_ADDRESS_HOSTED,
    /* The directory may have it: a local part without its quoting, at DOMAIN_STORED. */
    MAIL_ADDRESS_STORED,
};

/* What is wrong with the address, as a sentence for whoever typed it. NULL: nothing. */
const struct phrase *mail_address_problem(struct slice text, enum mail_address_syntax syntax);
bool mail_address_valid(struct slice text, enum mail_address_syntax syntax);

/* Bytes of the local part with which the text begins, however long it is: a quoted string, or atoms with dots anywhere,
 * as millions of addresses have them. 0: there is none. */
size_t mail_local_scan(struct slice text);
/* Whether the octet can stand in a local part without quotes: atext (RFC 5322, 3.2.3), a dot, or part of UTF-8. */
bool mail_local_octet_is_plain(uint8_t c);
/* Whether RFC 5321 lets the local part stand without quotes: plain octets, and dots only between others. */
bool mail_local_is_dot_string(struct slice local);

/* --- spelling; functions with a buf append to it, and fail as it does --- */

enum mail_quoting {
    MAIL_QUOTE_RFC,       /* all that is no dot-string */
    MAIL_QUOTE_KEEP_DOTS, /* dots alone cause no quotes: the owners of such addresses write them without */
};

/* Writes local "@" domain. The local part is given without its quoting, and gets quotes if it needs them. */
MUST_CHECK enum err mail_address_write(struct slice local, struct slice domain, enum mail_quoting quoting,
                                       struct buf *out);
/* Writes a local part without its quotes and backslashes. */
MUST_CHECK enum err mail_local_unquote(struct slice local, struct buf *out);
/* The address with its domain in lower case and A-labels, NUL-terminated. The local part stays as it is. ERR_INVAL: it
 * has no domain, or DNS has no spelling for that. ERR_NOMEM. */
MUST_CHECK enum err mail_address_to_ascii(struct arena *a, struct slice text, char **out);

/* Whether both name the same mailbox: the domains may be spelled in any way, and the local parts may differ in the case
 * of ASCII letters. False without memory. */
bool mail_address_same(struct arena *a, struct slice x, struct slice y);
