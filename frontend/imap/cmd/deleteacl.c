#include "frontend/imap/mailboxes/imap_acl.h"

/* deleteacl = "DELETEACL" SP mailbox SP identifier */
IMAP_CMD(deleteacl) = {
    .name = "DELETEACL",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_LEAVES,
    .parse = imap_parse_acl_args,
    .run = imap_acl_change,
};
