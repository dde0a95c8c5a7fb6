#include "frontend/imap/mailboxes/imap_quota.h"

/* RFC 9208, 4.1.2. The mailbox need not exist. A guest learns nothing of the owner's quota: a share has no root. */
static enum err getquotaroot_run(struct imap_session *s, struct imap_command *cmd)
{
    const Pb__ReadAccountResult *account = NULL;
    struct imap_location at;
    enum err e = imap_locate(s, cmd->args, cmd->arena, &at);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    if (!s->as_guest) {
        TRY(imap_quota_read(s, cmd->arena, &account));
    }
    imap_out_str(&s->out, "* QUOTAROOT ");
    imap_out_mailbox(&s->out, cmd->args);
    if (account == NULL || (account->quota_bytes == 0 && account->quota_messages == 0)) {
        imap_out_str(&s->out, "\r\n");
        return OK;
    }
    imap_out_str(&s->out, " \"\"\r\n");
    imap_out_quota(&s->out, account);
    return OK;
}

IMAP_CMD(getquotaroot) = {
    .name = "GETQUOTAROOT",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = imap_parse_mailbox_arg,
    .run = getquotaroot_run,
};
