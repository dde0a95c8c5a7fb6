#include "frontend/imap/session/imap_session.h"

static void out_namespace(struct imap_out *o, const char *prefix)
{
    imap_out_str(o, " ((");
    imap_out_mailbox(o, prefix);
    imap_out_char(o, ' ');
    imap_out_separator(o);
    imap_out_str(o, "))");
}

/* RFC 2342: the personal namespace, and that of other users once the cluster's level has shares. */
static enum err namespace_run(struct imap_session *s, struct imap_command *cmd)
{
    const char *prefix = arena_printf(cmd->arena, "%s/", s->cfg->shared_prefix);
    TRY_ALLOC(prefix);
    imap_out_str(&s->out, "* NAMESPACE");
    out_namespace(&s->out, imap_personal_prefix(s));
    if (backend_has(s->cfg->backend, FEATURE_SHARES)) {
        out_namespace(&s->out, prefix);
    } else {
        imap_out_str(&s->out, " NIL");
    }
    imap_out_str(&s->out, " NIL\r\n");
    return OK;
}

IMAP_CMD(namespace) = {
    .name = "NAMESPACE",
    .capability = "NAMESPACE",
    .states = IMAP_STATES_LOGGED_IN,
    .parse = imap_parse_no_args,
    .run = namespace_run,
};
