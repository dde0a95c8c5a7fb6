/* What a client may ask for; everything that the network sizes is bounded by one of these. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct imap_limits {
    size_t line_bytes_max;         /* a command with its literals, the message of APPEND apart; 64 KiB */
    size_t prelogin_bytes_max;     /* the same before login; 40 KiB */
    uint64_t message_bytes_max;    /* APPEND; 50 MiB */
    uint32_t depth_max;            /* of lists in another server's responses; commands have no such limit */
    uint32_t errors_max;           /* BAD replies in a row before the connection is closed; 20 */
    uint32_t auth_failures_max;    /* failed logins in a connection; 5 */
    uint32_t search_mailboxes_max; /* mailboxes with messages that one ESEARCH searches; 20,000 */
};

extern const struct imap_limits imap_limits_default;
