#include "deploy/program/setup/setup.h"

#include <stdio.h>
#include <unistd.h>

#include "deploy/config/installed.h"
#include "deploy/program/setup/steps.h"
#include "proto/base/file.h"
#include "proto/base/log.h"

#define WHY_BYTES_MAX (64 * 1024)
#define ARENA_BYTES (16 * 1024 * 1024)

const char setup_more[] =
    "It gives the server a host name and a certificate, adds the domain with DKIM keys, the users, and an alias "
    "postmaster for the first of them. Then it prints the DNS records, the settings of mail programs and a command for "
    "the first mail, and the console's address with a link that signs in. The first run of the installed service "
    "opens " SETUP_API_LISTEN " for the console and the API. On a terminal it asks for what the options "
    "leave open; otherwise it takes the defaults. Another run adds what is missing, and changes no password.\n"
    "`--config` FILE: the configuration of a running server. The default is " INSTALLED_FOLDER "/" INSTALLED_NAME
    ", whose service is started if need be. Only the values of the keys hostname, tls.*, acme.*, relay.* and, at the "
    "first run, api.listen, confine.enabled and rspamd.forward_junk are changed there.\n"
    "The server restarts if they need that.\n"
    "`--hostname` NAME: this server's name in DNS. The default is the configured one, else the machine's if it lies in "
    "the domain, else mail.DOMAIN.\n"
    "`--mx` NAME: port 25 and the relay run as users of their own, which cannot read stored mail. NAME is this "
    "machine's name in MX records, and becomes public.mx and cluster.mx_hosts. An empty smtp.authserv_id becomes the "
    "host name. A first run also empties lmtp.listen. "
    "The installed service restarts.\n"
    "`--user` NAME: an account, NAME@DOMAIN. `--passwords` FILE has a line for each of them; - is standard input. "
    "Without "
    "that file and without a terminal, passwords are made up and printed.\n"
    "`--self-signed`: makes a certificate that mail programs ask about. This is the default if there is none.\n"
    "`--certificate` FILE `--key` FILE: your own chain and key, as PEM. They are copied to where the server can read "
    "them, "
    "so run the same command after each renewal.\n"
    "`--acme` CONTACT: gets certificates from Let's Encrypt, or from the authority at `--acme-directory`. By that you "
    "agree to its terms of service. CONTACT is your mail address. Port 80 must be free, and reachable from outside.\n"
    "`--smarthost` HOST[:PORT]: sends mail for other domains through this server, and logs in as `--smarthost-user` "
    "with "
    "the password in the file `--smarthost-password`. `--direct` sends it straight to its recipients' servers.";

static enum err setup_load(struct setup *s)
{
    if (!s->file_named && access(s->file, F_OK) != 0) {
        return EXPLAIN(&s->why, ERR_NOTFOUND, "there is no %s: name the server's configuration with --config", s->file);
    }
    TRY(config_load(&s->config, s->file, NULL, 0, &s->why));
    buf_reset(&s->why); /* ctl does not warn; the server does */
    return file_read(s->file, &s->before, &s->why);
}

static enum err setup_configure(struct setup *s)
{
    TRY(settings_write(s));
    TRY(separate_share_password(s));
    TRY(setup_server_update(s));
    return separate_start(s);
}

static enum err setup_undo(struct setup *s, enum err cause)
{
    bool restored = settings_undo(s);
    separate_undo(s);
    if (restored) {
        return EXPLAIN(&s->why, cause, "\n%s is as it was before", s->file);
    }
    return cause;
}

static enum err setup_steps(struct setup *s)
{
    TRY(setup_load(s));
    s->renews = !s->terminal && s->answers.certificate_file != NULL && settings_have_tls(s);
    TRY(setup_server_find(s));
    TRY(answers_complete(s));
    TRY(separate_check(s));
    TRY(settings_check_unedited(s));
    const bool closes_lmtp = s->answers.mx != NULL && !settings_have_tls(s);
    enum err e = setup_configure(s);
    if (e != OK) {
        return setup_undo(s, e);
    }
    if (closes_lmtp) { /* The package has started the server with LMTP, so health would miss it. ctl reports errors. */
        (void)!child_ctl(s, (const char *[4]){"service", "retire", "lmtp"}, "", NULL);
    }
    return accounts_add(s);
}

/* Also after a failure, since they cannot be found out later. */
static void passwords_print(const struct setup_answers *a)
{
    for (size_t i = 0; i < a->n_users; i++) {
        if (a->users[i].show_password) {
            printf("The password of %s is %s\n", a->users[i].address, a->users[i].password);
        }
    }
}

static int setup_perform(struct setup *s)
{
    if (installed_denied("setup", s->file, R_OK | W_OK)) {
        return 1;
    }
    enum err e = setup_steps(s);
    if (e == OK) {
        console_start(s);
        advice_print(s);
    }
    passwords_print(&s->answers);
    if (e == OK) {
        return 0;
    }
    if (s->why.len == 0) {
        (void)!buf_append_str(&s->why, err_text(e));
    }
    struct slice why = slice_trim(buf_slice(&s->why));
    fprintf(stderr, "pillarbox setup: %.*s\n", (int)why.n, (const char *)why.p);
    return 1;
}

int setup_run(const struct command *self, int argc, char **argv)
{
    struct setup s = {.terminal = isatty(STDIN_FILENO) != 0};
    int rc = COMMAND_USAGE;
    (void)self;
    setvbuf(stdout, NULL, _IOLBF, 0); /* ctl writes there, too */
    log_set_level(LOG_LEVEL_ERROR);
    arena_init(&s.arena, ARENA_BYTES);
    buf_init(&s.why, WHY_BYTES_MAX);
    buf_init(&s.before, SETUP_FILE_BYTES_MAX);
    if (answers_parse(&s, argc, argv)) {
        rc = setup_perform(&s);
    }
    config_fini(&s.config);
    buf_fini(&s.before);
    buf_fini(&s.why);
    arena_fini(&s.arena);
    return rc;
}
