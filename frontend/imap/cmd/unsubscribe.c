#include "frontend/imap/session/imap_session.h"
#include "proto/base/scope.h"

/* unsubscribe = "UNSUBSCRIBE" SP mailbox */
static enum err unsubscribe_run(struct imap_session *s, struct imap_command *cmd)
{
    Pb__OpMailboxSubscribe req = PB__OP_MAILBOX_SUBSCRIBE__INIT;
    req.account = s->account.id.v;
    req.name = (char *)(uintptr_t)imap_without_prefix(s, cmd->args);
    SCOPED_REPLY(reply);
    return imap_call(s, &s->account, rpc_mailbox_subscribe(&req), cmd->arena, &reply);
}

IMAP_CMD(unsubscribe) = {
    .name = "UNSUBSCRIBE",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = imap_parse_mailbox_arg,
    .run = unsubscribe_run,
};
