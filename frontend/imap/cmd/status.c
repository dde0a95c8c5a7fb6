#include "frontend/imap/mailboxes/imap_status.h"

#include "frontend/imap/mailboxes/imap_quota.h"

struct status_args {
    char *name;
    struct imap_status_items items;
};

/* status = "STATUS" SP mailbox SP "(" status-att *(SP status-att) ")" */
static bool status_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct status_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    return imap_parse_sp(c) && imap_parse_mailbox(c, &a->name) && imap_parse_sp(c) &&
           imap_parse_status_items(c, &a->items, &cmd->condstore) && imap_parse_end(c);
}

static enum err status_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct status_args *a = cmd->args;
    struct imap_location at;
    TRY(imap_locate(s, a->name, cmd->arena, &at));
    Pb__MailboxInfo *info;
    TRY(imap_mailbox_info(s, &at, RIGHT_READ, cmd->arena, &info));
    if (info->noselect || info->nonexistent) {
        return ERR_NOTFOUND;
    }
    TRY(imap_quota_measure_deleted(s, at.account, &a->items, &info, 1));
    if (imap_is_shared(s, at.account) || s->account.names.inbox_prefix) {
        info->name = a->name;
    }
    imap_out_status(&s->out, &a->items, info);
    return OK;
}

IMAP_CMD(status) = {
    .name = "STATUS",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = status_parse,
    .run = status_run,
};
