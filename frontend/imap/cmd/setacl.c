#include "frontend/imap/mailboxes/imap_acl.h"

/* setacl = "SETACL" SP mailbox SP identifier SP mod-rights */
static bool setacl_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct slice letters;
    if (!imap_parse_acl_target(c, cmd) || !imap_parse_sp(c) || !imap_parse_astring(c, &letters)) {
        return false;
    }
    struct imap_acl_args *a = cmd->args;
    if (letters.n > 0 && (letters.p[0] == '+' || letters.p[0] == '-')) {
        a->mode = letters.p[0] == '+' ? PB__OP_RIGHTS_SET__MODE__ADD : PB__OP_RIGHTS_SET__MODE__REMOVE;
        letters = slice_sub(letters, 1, letters.n);
    }
    if (!rights_parse(letters, &a->rights)) {
        return imap_parse_fail(c, "Rights are letters of lrswipkxteacd");
    }
    return imap_parse_end(c);
}

IMAP_CMD(setacl) = {
    .name = "SETACL",
    .capability = "ACL RIGHTS=texk",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_LEAVES,
    .limits = IMAP_LIMITS_ACL,
    .parse = setacl_parse,
    .run = imap_acl_change,
};
