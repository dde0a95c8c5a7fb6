#include "frontend/imap/mailboxes/imap_oldname.h"
#include "proto/base/scope.h"

struct rename_args {
    char *from;
    char *to;
};

/* rename = "RENAME" SP mailbox SP mailbox */
static bool rename_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct rename_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    return imap_parse_sp(c) && imap_parse_mailbox(c, &a->from) && imap_parse_sp(c) && imap_parse_mailbox(c, &a->to) &&
           imap_new_name(c, a->to, &a->to) && imap_parse_end(c);
}

/* A share that the guest may not see is missing, as it is if its owner does not exist. */
static enum err refuse_other_account(struct imap_session *s, struct imap_command *cmd, const struct imap_location *from)
{
    Pb__MailboxInfo *info;
    if (imap_is_shared(s, from->account)) {
        TRY(imap_mailbox_info(s, from, RIGHTS_VISIBLE, cmd->arena, &info));
    }
    return imap_no(cmd, "CANNOT", "A mailbox cannot be renamed into another user's account");
}

static enum err rename_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct rename_args *a = cmd->args;
    struct imap_location from;
    struct imap_location to = {.account = NULL};
    TRY(imap_locate(s, a->from, cmd->arena, &from));
    enum err e = imap_locate_new(s, a->to, cmd->arena, &to);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    if (to.account == NULL || to.account->id.v != from.account->id.v) {
        return refuse_other_account(s, cmd, &from);
    }
    Pb__OpMailboxRename req = PB__OP_MAILBOX_RENAME__INIT;
    req.account = from.account->id.v;
    req.from = (char *)(uintptr_t)from.name;
    req.to = (char *)(uintptr_t)to.name;
    /* If INBOX is renamed and selected, the session has to go over to the new one (ARCHITECTURE, 5). */
    s->dirty = true;
    SCOPED_REPLY(reply);
    TRY(imap_call(s, from.account, rpc_mailbox_rename(&req), cmd->arena, &reply));
    imap_oldname_announce(s, a->from, a->to);
    return OK;
}

IMAP_CMD(rename) = {
    .name = "RENAME",
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_LEAVES,
    .limits = IMAP_LIMITS_FOLDERS,
    .parse = rename_parse,
    .run = rename_run,
};
