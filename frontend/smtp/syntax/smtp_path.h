/* Reverse-path and forward-path of MAIL and RCPT (RFC 5321, 4.1.2; RFC 6531, 3.3) and the parameters behind them. Pure.
 * Quoted local parts, source routes (parsed and ignored, RFC 5321 appendix C), IPv4 and IPv6 literals, UTF-8 as RFC
 * 6532; and unambiguous mistakes of real programs: dots anywhere in a local part, no brackets, blanks around the
 * address, a dot behind the domain, and between the brackets a display name, comments or a final comma. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"
#include "proto/message/mail_address.h"

struct smtp_path {
    /* As on the wire, without <> and route; "" for <>. Each byte of the local part may have a backslash. */
    char mailbox[2 * MAIL_LOCAL_BYTES_MAX + DOMAIN_BYTES_MAX + 4];
    /* For the directory: the local part unquoted; no domain when it is bare. */
    char lookup[MAIL_LOCAL_BYTES_MAX + DOMAIN_BYTES_MAX + 2];
    bool null;    /* <> */
    bool literal; /* the domain is an address literal */
    bool utf8;    /* has octets above 127: needs SMTPUTF8 */
    bool bare;    /* without a domain */
};

/* Parses the path at the start of `in`. ERR_INVAL for bad grammar, ERR_LIMIT when a part is too long. A sender may be
 * "<>", or in brackets a name without a domain; a recipient without one is only postmaster, in any letter case (RFC
 * 5321, 4.5.1). *out_rest is what follows. */
MUST_CHECK enum err smtp_path_parse(struct slice in, bool sender, struct smtp_path *out, struct slice *out_rest);

/* An address to which mail can leave: it has a domain or a literal, and nothing follows it. ERR_INVAL. */
MUST_CHECK enum err smtp_path_parse_remote(const char *text, struct smtp_path *out);

/* The next of *(SP keyword ["=" value]). ERR_NOTFOUND at the end, ERR_INVAL for bad grammar. value.p is NULL without
 * "=". */
MUST_CHECK enum err smtp_param_next(struct slice *io_rest, struct slice *out_keyword, struct slice *out_value);

bool smtp_keyword_valid(struct slice k);
