/* Finds a command's descriptor, and checks the arguments against it. */
#include <stdio.h>

#include "frontend/managesieve/managesieve_session.h"

static const struct managesieve_command *command_of_word(const struct managesieve_word *word)
{
    for (size_t i = 0; !word->is_string && managesieve_command_table[i] != NULL; i++) {
        if (slice_ieq_str(word->text, managesieve_command_table[i]->name)) {
            return managesieve_command_table[i];
        }
    }
    return NULL;
}

/* ERR_INVAL: the word is not of this kind. ERR_CHARSET: it is a string, but no script can have it as its name. */
static enum err value_take(enum managesieve_arg kind, const struct managesieve_word *word,
                           struct managesieve_value *out)
{
    if (kind == MANAGESIEVE_ARG_NONE || word->is_string == (kind == MANAGESIEVE_ARG_NUMBER)) {
        return ERR_INVAL;
    }
    out->given = true;
    out->text = word->text;
    if (kind == MANAGESIEVE_ARG_NUMBER) {
        return slice_u64(word->text, &out->number);
    }
    if (kind == MANAGESIEVE_ARG_NAME || (kind == MANAGESIEVE_ARG_NAME_OR_EMPTY && word->text.n > 0)) {
        if (word->text.n >= sizeof(out->name) || !script_name_is_valid(word->text)) {
            return ERR_CHARSET;
        }
        memcpy(out->name, word->text.p, word->text.n);
    }
    return OK;
}

static enum err values_take(const struct managesieve_command *c, const struct managesieve_words *words,
                            struct managesieve_value *out)
{
    for (size_t i = 0; i < MANAGESIEVE_ARGS_MAX; i++) {
        if (i + 1 < words->n) {
            TRY(value_take(c->args[i], &words->at[i + 1], &out[i]));
        } else if (c->args[i] != MANAGESIEVE_ARG_NONE && c->args[i] != MANAGESIEVE_ARG_OPTIONAL) {
            return ERR_INVAL;
        }
    }
    return OK;
}

static enum err values_refuse(struct managesieve_session *s, const struct managesieve_command *c, enum err why)
{
    char text[128];
    if (why == ERR_CHARSET) {
        (void)snprintf(text, sizeof(text), "A script's name is 1 to %d octets of UTF-8 without control characters",
                       SIEVE_NAME_BYTES_MAX);
    } else if (c->syntax == NULL) {
        (void)snprintf(text, sizeof(text), "%s takes no arguments", c->name);
    } else {
        (void)snprintf(text, sizeof(text), "Syntax: %s %s", c->name, c->syntax);
    }
    return managesieve_reply_bad(s, text);
}

static enum err words_run(struct managesieve_session *s, const struct managesieve_words *words)
{
    struct managesieve_value args[MANAGESIEVE_ARGS_MAX] = {{.given = false}};
    const struct managesieve_command *c = command_of_word(&words->at[0]);
    if (c == NULL) {
        return managesieve_reply_bad(s, "Unknown command");
    }
    if ((c->states & (unsigned)s->state) == 0) {
        if (s->state == MANAGESIEVE_ANONYMOUS) {
            return managesieve_reply_bad(s, "Log in first");
        }
        return managesieve_reply_bad(s, "You are logged in already");
    }
    enum err e = values_take(c, words, args);
    if (e != OK) {
        return values_refuse(s, c, e);
    }
    s->errors = 0;
    return c->run(s, args);
}

enum err managesieve_dispatch(struct managesieve_session *s)
{
    struct managesieve_words words;
    const char *problem = managesieve_parse(&s->frame.text, &words);
    if (problem != NULL) {
        return managesieve_reply_bad(s, problem);
    }
    if (s->sasl.step != SASL_NONE) {
        if (words.n != 1 || !words.at[0].is_string) {
            return managesieve_reply_bad(s, "A response is one string");
        }
        return managesieve_login_respond(s, words.at[0].text);
    }
    if (words.n == 0) { /* some clients end a literal's line twice */
        return OK;
    }
    return words_run(s, &words);
}
