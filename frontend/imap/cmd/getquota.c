#include "frontend/imap/mailboxes/imap_quota.h"

/* getquota = "GETQUOTA" SP quota-root-name */
static bool getquota_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct slice *root = arena_zalloc(c->arena, sizeof(*root));
    if (root == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = root;
    return imap_parse_sp(c) && imap_parse_astring(c, root) && imap_parse_end(c);
}

/* RFC 9208, 4.1.1 */
static enum err getquota_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct slice *root = cmd->args;
    const Pb__ReadAccountResult *account;
    if (root->n > 0) {
        return imap_no(cmd, "NONEXISTENT", "No such quota root");
    }
    TRY(imap_quota_read(s, cmd->arena, &account));
    imap_out_quota(&s->out, account);
    return OK;
}

IMAP_CMD(getquota) = {
    .name = "GETQUOTA",
    .capability = "QUOTA QUOTA=RES-STORAGE QUOTA=RES-MESSAGE",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = getquota_parse,
    .run = getquota_run,
};
