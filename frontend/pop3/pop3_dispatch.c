#include <stdio.h>

#include "frontend/pop3/pop3_session.h"

const struct pop3_command *pop3_command_find(struct slice name)
{
    for (size_t i = 0; pop3_command_table[i] != NULL; i++) {
        if (slice_ieq_str(name, pop3_command_table[i]->name)) {
            return pop3_command_table[i];
        }
    }
    return NULL;
}

enum err pop3_dispatch_long(struct pop3_session *s)
{
    if (s->take_line != NULL) {
        s->take_line = NULL;
        sasl_fini(&s->sasl);
        return pop3_reply_bad(s, "cannot decode the credentials");
    }
    return pop3_reply_bad(s, "line too long");
}

static enum err bad_arguments(struct pop3_session *s, const struct pop3_command *c)
{
    char text[80];
    if (c->syntax == NULL) {
        (void)snprintf(text, sizeof(text), "syntax: %s", c->name);
    } else {
        (void)snprintf(text, sizeof(text), "syntax: %s %s", c->name, c->syntax);
    }
    return pop3_reply_bad(s, text);
}

static enum err run_command(struct pop3_session *s, struct slice line)
{
    size_t space = slice_find(line, ' ');
    const struct pop3_command *c = pop3_command_find(slice_trim(slice_sub(line, 0, space)));
    struct slice args = slice_sub(line, space + 1, line.n);
    if (s->state != POP3_STATE_AUTHORIZATION) {
        s->active_ms = pop3_session_mono_ms(s);
    }
    if (c == NULL) {
        return pop3_reply_bad(s, "unknown command");
    }
    if ((c->states & (unsigned)s->state) == 0) {
        return pop3_reply_bad(s, s->state == POP3_STATE_AUTHORIZATION ? "log in first" : "not allowed after login");
    }
    size_t n = slice_trim(args).n;
    if ((c->args == POP3_ARGS_NONE && n > 0) || (c->args == POP3_ARGS_REQUIRED && args.n == 0)) {
        return bad_arguments(s, c);
    }
    enum err err = c->run(s, args);
    if (s->state != POP3_STATE_AUTHORIZATION) {
        s->active_ms = pop3_session_mono_ms(s); /* a long download was no silence */
    }
    return err;
}

enum err pop3_dispatch(struct pop3_session *s, struct slice line)
{
    enum err (*take_line)(struct pop3_session * s, struct slice line) = s->take_line;
    if (take_line == NULL) {
        return run_command(s, line);
    }
    s->take_line = NULL; /* first, as the function may wait for another line */
    return take_line(s, line);
}
