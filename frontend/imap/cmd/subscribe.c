#include "frontend/imap/session/imap_session.h"
#include "proto/base/scope.h"

/* subscribe = "SUBSCRIBE" SP mailbox */
static enum err subscribe_run(struct imap_session *s, struct imap_command *cmd)
{
    Pb__OpMailboxSubscribe req = PB__OP_MAILBOX_SUBSCRIBE__INIT;
    req.account = s->account.id.v;
    req.name = (char *)(uintptr_t)imap_without_prefix(s, cmd->args);
    req.subscribed = true;
    SCOPED_REPLY(reply);
    return imap_call(s, &s->account, rpc_mailbox_subscribe(&req), cmd->arena, &reply);
}

IMAP_CMD(subscribe) = {
    .name = "SUBSCRIBE",
    .states = IMAP_STATES_LOGGED_IN,
    .limits = IMAP_LIMITS_FOLDERS,
    .parse = imap_parse_mailbox_arg,
    .run = subscribe_run,
};
