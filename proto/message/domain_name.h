/* What a domain name is, in the degrees of strictness that the program needs. No other code checks one; apply has its
 * own rule for what the directory may hold (storage/directory/dir_name.c), because old log entries must keep their
 * outcome. Pure; any thread. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/phrase.h"
#include "proto/base/slice.h"

#define DOMAIN_BYTES_MAX 255     /* RFC 5321, 4.5.3.1.2 */
#define DOMAIN_DNS_BYTES_MAX 253 /* RFC 1035, 2.3.4, as text without the final dot */
#define DOMAIN_LABEL_BYTES_MAX 63

/* None of them has a dot at its end. */
enum domain_syntax {
    /* One label of a host name (RFC 1123, 2.1): small letters, digits, and hyphens between them. */
    DOMAIN_HOST_LABEL,
    /* What a certificate can name: two or more such labels, of which the last is no number. */
    DOMAIN_HOST,
    /* What DNS is asked for: labels of ASCII letters, digits, "-" and "_". */
    DOMAIN_DNS,
    /* Domain of RFC 5321, 4.1.2, as a client writes it. It may have UTF-8 (RFC 6531) and underscores. */
    DOMAIN_SMTP,
    /* The same, or an address literal (4.1.3). */
    DOMAIN_SMTP_OR_LITERAL,
    /* Mail can leave for it: an address literal, or a name whose A-labels are DOMAIN_SMTP. */
    DOMAIN_REMOTE,
    /* Mail can arrive for it, so it may become one of ours. That includes names which IDNA 2008 does not allow. */
    DOMAIN_HOSTED,
    /* The directory may have it: earlier releases stored names that no mail can reach, such as "example.org/". */
    DOMAIN_STORED,
};

/* What is wrong with the name, as a sentence for whoever typed it. NULL: nothing. */
const struct phrase *domain_name_problem(struct slice name, enum domain_syntax syntax);
bool domain_name_valid(struct slice name, enum domain_syntax syntax);

/* The name in lower case and with A-labels (idn.h), if that form has the syntax. ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err domain_name_parse(struct arena *a, struct slice name, enum domain_syntax syntax,
                                      struct slice *out_ascii);

/* A guess, without DNS, at the part that somebody has registered: the last two labels, or three below the likes of
 * "co.uk". */
struct slice domain_name_registered(struct slice name);

/* Bytes of the DOMAIN_SMTP_OR_LITERAL with which the text begins, however long it is. 0: there is none. */
size_t domain_name_scan(struct slice text);
