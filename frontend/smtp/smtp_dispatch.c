#include "frontend/smtp/smtp_dispatch.h"

#include <stdio.h>

#include "frontend/smtp/syntax/smtp_words.h"
#include "proto/base/log.h"

/* NULL for a name that no command of the role has. */
static const struct smtp_command *command_find(enum smtp_role role, struct slice name)
{
    for (size_t i = 0; smtp_command_table[i] != NULL; i++) {
        const struct smtp_command *c = smtp_command_table[i];
        if ((c->roles & (unsigned)role) != 0 && slice_ieq_str(name, c->name)) {
            return c;
        }
    }
    return NULL;
}

/* A web page that makes a browser talk to us (cross-protocol scripting). */
static bool is_web(struct slice name)
{
    return slice_ieq_str(name, "GET") || slice_ieq_str(name, "POST") || slice_ieq_str(name, "CONNECT");
}

static enum err bad_arguments(struct smtp_session *s, const struct smtp_command *c)
{
    char text[160];
    if (c->syntax == NULL) {
        (void)snprintf(text, sizeof(text), "syntax: %s", c->name);
    } else {
        (void)snprintf(text, sizeof(text), "syntax: %s %s", c->name, c->syntax);
    }
    return smtp_reply(s, 501, "5.5.4", text);
}

/* RFC 2920: a client must wait for the reply to these commands, and without EHLO for every reply. One that does not
 * is a spammer, or an attacker speaks through it. Submission needs a login, so it insists only where the text after a
 * refused DATA would be taken for commands. STARTTLS has a check of its own. */
static bool sent_ahead(struct smtp_session *s, const struct smtp_command *c)
{
    if (smtp_abuse_is_allowlisted(s) && strcmp(c->name, "EHLO") == 0) {
        return false;
    }
    if (s->role == SMTP_ROLE_SUBMISSION && strcmp(c->name, "DATA") != 0) {
        return false;
    }
    return s->cfg->pipelining_strict && (c->last || !s->extended) && conn_peek(s->conn).n > 0;
}

static enum err dispatch_run(struct smtp_session *s, const struct smtp_command *c, struct slice args)
{
    struct smtp_status st = smtp_abuse_command(s);
    if (st.code != 250) {
        return smtp_reply_status(s, st);
    }
    if (sent_ahead(s, c)) {
        log_info("smtp.pipelining", "the client sent input without waiting for a reply",
                 LOG_STR("role", smtp_role_name(s->role)), LOG_STR("ip", conn_peer_ip(s->conn)),
                 LOG_STR("command", c->name));
        return smtp_reply_close(s, 554, "5.5.0", "protocol synchronization error");
    }
    if ((c->args == SMTP_ARGS_NONE && args.n > 0) || (c->args == SMTP_ARGS_REQUIRED && args.n == 0)) {
        return bad_arguments(s, c);
    }
    if ((c->states & (unsigned)s->state) == 0) {
        return smtp_reply(s, 503, "5.5.1", c->order);
    }
    return c->run(s, args);
}

enum err smtp_dispatch(struct smtp_session *s, struct slice line)
{
    const struct slice name = smtp_word_cut(&line);
    const struct smtp_command *c = command_find(s->role, name);
    if (c != NULL) {
        return dispatch_run(s, c, slice_trim(line));
    }
    if (is_web(name)) {
        log_info("smtp.web", "a client sent an HTTP request to a mail port", LOG_STR("role", smtp_role_name(s->role)),
                 LOG_STR("ip", conn_peer_ip(s->conn)));
        return smtp_reply_close(s, 221, "2.7.0", "this is not a web server");
    }
    return smtp_reply(s, 500, "5.5.1", "unknown command");
}
