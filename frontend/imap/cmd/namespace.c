#include "frontend/imap/imap_session.h"

/* RFC 2342: the personal namespace, and that of other users once the cluster's level has shares. */
static enum err namespace_run(struct imap_session *s, struct imap_command *cmd)
{
    const char *prefix = arena_printf(cmd->arena, "%s/", s->cfg->shared_prefix);
    if (prefix == NULL) {
        return ERR_NOMEM;
    }
    imap_out_str(&s->out, "* NAMESPACE ((\"\" \"/\")) ");
    if (backend_has(s->cfg->backend, FEATURE_SHARES)) {
        imap_out_str(&s->out, "((");
        imap_out_mailbox(&s->out, prefix);
        imap_out_str(&s->out, " \"/\")) NIL\r\n");
    } else {
        imap_out_str(&s->out, "NIL NIL\r\n");
    }
    return OK;
}

IMAP_CMD(namespace) = {
    .name = "NAMESPACE",
    .capability = "NAMESPACE",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = imap_parse_no_args,
    .run = namespace_run,
};
