/* The extensions that a client has turned on, by ENABLE (RFC 5161) or by a command that implies one. They are a set of
 * bits, which only grows until the login ends. */
#pragma once

#define IMAP_ENABLED_CONDSTORE (1u << 0) /* RFC 7162, 3.1 */
#define IMAP_ENABLED_QRESYNC (1u << 1)   /* RFC 7162, 3.2; always with CONDSTORE */
#define IMAP_ENABLED_UTF8 (1u << 2)      /* UTF8=ACCEPT, RFC 9755 */
#define IMAP_ENABLED_REV2 (1u << 3)      /* IMAP4rev2, RFC 9051 */

/* No extension: the login has set it, because the account's separator is ".". Within the server all names have "/". */
#define IMAP_ENABLED_DOTS (1u << 7)

/* With one of these, mailbox names and quoted strings are UTF-8, and "&" is an ordinary character. */
#define IMAP_ENABLED_UNICODE (IMAP_ENABLED_UTF8 | IMAP_ENABLED_REV2)
