#include "frontend/imap/mailboxes/imap_oldname.h"
#include "proto/base/scope.h"

/* delete = "DELETE" SP mailbox */
static enum err delete_run(struct imap_session *s, struct imap_command *cmd)
{
    struct imap_location at;
    TRY(imap_locate(s, cmd->args, cmd->arena, &at));
    Pb__OpMailboxDelete req = PB__OP_MAILBOX_DELETE__INIT;
    req.account = at.account->id.v;
    req.name = (char *)(uintptr_t)at.name;
    s->dirty = true; /* it may be the selected one */
    SCOPED_REPLY(reply);
    TRY(imap_call(s, at.account, rpc_mailbox_delete(&req), cmd->arena, &reply));
    imap_oldname_announce(s, cmd->args, cmd->args);
    return OK;
}

IMAP_CMD(delete) = {
    .name = "DELETE",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_LEAVES,
    .parse = imap_parse_mailbox_arg,
    .run = delete_run,
};
