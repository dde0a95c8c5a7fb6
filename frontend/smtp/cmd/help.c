#include "frontend/smtp/session/smtp_session.h"

static enum err help_run(struct smtp_session *s, struct slice args)
{
    (void)args;
    TRY(conn_write_str(s->conn, "214 2.0.0 commands:"));
    for (size_t i = 0; smtp_command_table[i] != NULL; i++) {
        const struct smtp_command *c = smtp_command_table[i];
        if (smtp_session_is(s, c->roles) && (c->offered == NULL || c->offered(s))) {
            TRY(conn_printf(s->conn, " %s", c->name));
        }
    }
    return conn_write_str(s->conn, "\r\n");
}

SMTP_CMD(help) = {
    .name = "HELP",
    .roles = SMTP_ROLES_ALL,
    .states = SMTP_STATES_ALL,
    .args = SMTP_ARGS_OPTIONAL,
    .run = help_run,
};
