#include "frontend/imap/mailboxes/imap_acl.h"

/* myrights = "MYRIGHTS" SP mailbox */
static enum err myrights_run(struct imap_session *s, struct imap_command *cmd)
{
    struct imap_location at;
    Pb__MailboxInfo *info;
    TRY(imap_acl_locate(s, cmd->args, cmd->arena, &at));
    TRY(imap_mailbox_info(s, &at, RIGHTS_MYRIGHTS, cmd->arena, &info));
    imap_out_myrights(&s->out, cmd->args, imap_info_rights(info));
    return OK;
}

IMAP_CMD(myrights) = {
    .name = "MYRIGHTS",
    .capability = "LIST-MYRIGHTS",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = imap_parse_mailbox_arg,
    .run = myrights_run,
};
