#include "frontend/imap/mailboxes/imap_acl.h"

static void out_acl_entry(struct imap_out *o, const char *identifier, uint32_t rights)
{
    imap_out_char(o, ' ');
    imap_out_astring(o, slice_str(identifier));
    imap_out_char(o, ' ');
    imap_out_rights(o, rights);
}

/* acl-data = "ACL" SP mailbox *(SP identifier SP rights) */
static enum err getacl_run(struct imap_session *s, struct imap_command *cmd)
{
    struct imap_location at;
    struct share_right *entries;
    size_t n;
    TRY(imap_acl_locate(s, cmd->args, cmd->arena, &at));
    TRY(shares_get(s->cfg->backend, at.account, at.name, cmd->arena, &entries, &n));
    imap_out_str(&s->out, "* ACL ");
    imap_out_mailbox(&s->out, cmd->args);
    out_acl_entry(&s->out, at.account->name, RIGHTS_ALL);
    for (size_t i = 0; i < n; i++) {
        out_acl_entry(&s->out, entries[i].identifier, entries[i].rights);
    }
    imap_out_str(&s->out, "\r\n");
    return OK;
}

IMAP_CMD(getacl) = {
    .name = "GETACL",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = imap_parse_mailbox_arg,
    .run = getacl_run,
};
