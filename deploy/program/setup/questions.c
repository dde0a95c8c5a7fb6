/* Asks on the terminal for what neither the options nor the configuration say. */
#include <stdio.h>

#include "deploy/admin/ctl/ctl_password.h"
#include "deploy/program/setup/steps.h"

#define LINE_BYTES_MAX 4096

/* An empty answer gives the fallback, which may be NULL. */
static enum err ask(struct setup *s, const char *question, const char *fallback, const char **out)
{
    char line[LINE_BYTES_MAX];
    if (fallback != NULL) {
        fprintf(stderr, "%s [%s]: ", question, fallback);
    } else {
        fprintf(stderr, "%s: ", question);
    }
    if (fgets(line, sizeof(line), stdin) == NULL) {
        fputc('\n', stderr);
        return EXPLAIN(&s->why, ERR_CLOSED,
                       "there was no answer to the question (end of input), and nothing was changed");
    }
    struct slice answer = slice_trim(slice_str(line));
    *out = fallback;
    if (answer.n > 0 && (*out = arena_slice_str(&s->arena, answer)) == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err ask_until_answered(struct setup *s, const char *question, const char **out)
{
    do {
        TRY(ask(s, question, NULL, out));
    } while (*out == NULL);
    return OK;
}

static enum err certificate_ask(struct setup *s)
{
    struct setup_answers *a = &s->answers;
    const char *choice;
    fputs("Logins need a certificate:\n  1  create a self-signed one; mail programs will ask whether to trust it\n  2  "
          "get one from Let's Encrypt, and agree to its terms (https://letsencrypt.org/repository/);\n     the host "
          "name must point to this machine, and port 80 must be reachable\n  3  use existing certificate files\n",
          stderr);
    do {
        TRY(ask(s, "Certificate (1, 2 or 3)", "1", &choice));
    } while (strlen(choice) != 1 || strchr("123", choice[0]) == NULL);
    if (choice[0] == '2') {
        return ask_until_answered(s, "Your mail address, for Let's Encrypt", &a->acme_contact);
    }
    if (choice[0] == '3') {
        TRY(ask_until_answered(s, "File with the certificate and its chain", &a->certificate_file));
        return ask_until_answered(s, "File with its key", &a->key_file);
    }
    return OK;
}

static enum err smarthost_password_ask(struct setup *s)
{
    struct slice password;
    enum err e = ctl_password(&s->arena, "Password at the smarthost", &password);
    if (e != OK) {
        return EXPLAIN(&s->why, e, "the smarthost's password is missing, and nothing was changed");
    }
    s->answers.smarthost_password = arena_slice_str(&s->arena, password);
    return OK;
}

static enum err smarthost_ask(struct setup *s)
{
    struct setup_answers *a = &s->answers;
    TRY(ask(s, "Smarthost for mail to other domains, as HOST:PORT (empty: send it directly)", NULL, &a->smarthost));
    if (a->smarthost == NULL) {
        return OK;
    }
    return ask(s, "User at the smarthost (empty: no login)", NULL, &a->smarthost_user);
}

static enum err users_ask(struct setup *s)
{
    struct setup_answers *a = &s->answers;
    const char *question = "Name of a user, such as alice (empty: none)";
    for (; a->n_users < SETUP_USERS_MAX; a->n_users++) {
        TRY(ask(s, question, NULL, &a->users[a->n_users].address));
        if (a->users[a->n_users].address == NULL) {
            break;
        }
        question = "Name of another user (empty: no more)";
    }
    return OK;
}

enum err questions_ask(struct setup *s, const char *default_hostname)
{
    struct setup_answers *a = &s->answers;
    bool first_run = strchr(s->config.hostname, '.') == NULL;
    if (first_run && a->hostname == NULL) {
        TRY(ask(s, "Name of this server in DNS", default_hostname, &a->hostname));
    }
    if (!settings_have_tls(s) && !a->self_signed && a->certificate_file == NULL && a->acme_contact == NULL) {
        TRY(certificate_ask(s));
    }
    if (first_run && s->config.relay_smarthost[0] == '\0' && !a->direct && a->smarthost == NULL) {
        TRY(smarthost_ask(s));
    }
    if (a->smarthost_user != NULL && a->smarthost_password_file == NULL) {
        TRY(smarthost_password_ask(s));
    }
    if (a->n_users > 0) {
        return OK;
    }
    return users_ask(s);
}
