#include "frontend/imap/imap_status.h"

#include "frontend/imap/imap_quota.h"
#include "proto/base/scope.h"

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
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    req.account = at.account->id.v;
    req.name = (char *)(uintptr_t)at.name;
    SCOPED_REPLY(reply);
    TRY(imap_call(s, at.account, METHOD_MAILBOXES, &req.base, cmd->arena, &reply));
    const Pb__ReadMailboxesResult *r = (const Pb__ReadMailboxesResult *)reply.message;
    if (r->n_mailboxes == 0 || r->mailboxes[0]->noselect || r->mailboxes[0]->nonexistent) {
        return ERR_NOTFOUND;
    }
    TRY(imap_quota_measure_deleted(s, at.account, &a->items, r->mailboxes, 1));
    imap_out_status(&s->out, &a->items, r->mailboxes[0]);
    return OK;
}

IMAP_CMD(status) = {
    .name = "STATUS",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = status_parse,
    .run = status_run,
};
