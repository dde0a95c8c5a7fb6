#include "frontend/imap/mailboxes/imap_acl.h"
#include "proto/message/mail_address.h"

static bool names_owner(const char *identifier, const struct account_ref *owner, struct arena *arena)
{
    if (slice_ieq_str(slice_str(identifier), GRANTEE_ANYONE_NAME)) {
        return false;
    }
    return slice_ieq_str(mail_address_split_str(owner->name).local, identifier) ||
           mail_address_same(arena, slice_str(identifier), slice_str(owner->name));
}

/* listrights-data = "LISTRIGHTS" SP mailbox SP identifier SP rights *(SP rights)
 * The answer does not depend on whether the user exists. No rights are tied to each other. */
static enum err listrights_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_acl_args *a = cmd->args;
    struct imap_location at;
    Pb__MailboxInfo *info;
    TRY(imap_acl_locate(s, a->mailbox, cmd->arena, &at));
    TRY(imap_mailbox_info(s, &at, RIGHT_ADMIN, cmd->arena, &info));
    imap_out_str(&s->out, "* LISTRIGHTS ");
    imap_out_mailbox(&s->out, a->mailbox);
    imap_out_char(&s->out, ' ');
    imap_out_astring(&s->out, slice_str(a->identifier));
    imap_out_char(&s->out, ' ');
    if (names_owner(a->identifier, at.account, cmd->arena)) {
        imap_out_rights(&s->out, RIGHTS_ALL);
    } else {
        imap_out_str(&s->out, "\"\" l r w s t p i e k x a c d");
    }
    imap_out_str(&s->out, "\r\n");
    return OK;
}

IMAP_CMD(listrights) = {
    .name = "LISTRIGHTS",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = imap_parse_acl_args,
    .run = listrights_run,
};
