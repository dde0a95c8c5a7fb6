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
    "The command configures the server's host name and certificate. It adds the domain with DKIM keys, the users, and "
    "a postmaster alias for the first user. It then prints the DNS records, the settings for mail programs, a command "
    "that sends a test message, and the console's address with a sign-in link. For the installed service, the first "
    "run opens " SETUP_API_LISTEN
    " for the console and the API. On a terminal, the command prompts for values that the options do not give; "
    "otherwise it uses the defaults. A later run adds what is missing and changes no password.\n`--config` FILE: the "
    "configuration of a running server. The default is " INSTALLED_FOLDER "/" INSTALLED_NAME
    ", whose service is started if necessary. The command changes only the keys hostname, tls.*, acme.*, relay.* and, "
    "on the first run, api.listen and the keys named under `--mx`. The server is restarted if a changed key requires "
    "it.\nOn a new installation, the SMTP server on port 25 and the relay run as separate system users, which cannot "
    "read stored mail, and LMTP is turned off unless you have configured it.\n`--hostname` NAME: this server's name in "
    "DNS. The default is the configured host name. If there is none, the default is the machine's name if that is "
    "within the domain, and mail.DOMAIN otherwise.\n`--mx` NAME: this machine's name in MX records. The default is "
    "mx.DOMAIN. It is stored in public.mx and cluster.mx_hosts, and an empty smtp.authserv_id is set to the host name. "
    "On a server that runs as one process, this option also starts the separate processes.\n`--single-process`: runs "
    "port 25 and the relay in the process that stores the mail.\n`--user` "
    "NAME: creates the account NAME@DOMAIN. `--passwords` FILE has one password per line for these users; - means "
    "standard input. Without that file and without a terminal, passwords are generated and printed.\n`--self-signed`: "
    "creates a self-signed certificate, which mail programs will ask the user to trust. This is the default if the "
    "server has no certificate.\n`--certificate` FILE `--key` FILE: your own chain and key in PEM format. They are "
    "copied to a location that the server can read, so run the same command again after each renewal.\n`--acme` "
    "CONTACT: obtains certificates from Let's Encrypt, or from the authority at `--acme-directory`. By using this "
    "option you agree to the authority's terms of service. CONTACT is your mail address. Port 80 must be free and "
    "reachable from outside.\n`--smarthost` HOST[:PORT]: sends mail for other domains through this host, and logs in "
    "as `--smarthost-user` with the password in the file `--smarthost-password`. `--direct` sends that mail straight "
    "to the recipients' servers.";

static enum err setup_load(struct setup *s)
{
    if (!s->file_named && access(s->file, F_OK) != 0) {
        return EXPLAIN(&s->why, ERR_NOTFOUND,
                       "%s does not exist; specify the server's configuration file with --config", s->file);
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
    return separate_apply(s);
}

static enum err setup_undo(struct setup *s, enum err cause)
{
    bool restored = settings_undo(s);
    separate_undo(s);
    if (restored) {
        return EXPLAIN(&s->why, cause, "\n%s was restored to its previous content", s->file);
    }
    return cause;
}

static enum err setup_steps(struct setup *s)
{
    TRY(setup_load(s));
    s->renews = !s->terminal && s->answers.certificate_file != NULL && settings_have_tls(s);
    TRY(setup_server_find(s));
    TRY(answers_complete(s));
    TRY(separate_plan(s));
    TRY(settings_check_unedited(s));
    enum err e = setup_configure(s);
    if (e != OK) {
        return setup_undo(s, e);
    }
    if (s->closes_lmtp) { /* Health would otherwise report that LMTP is down. ctl prints its own errors. */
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
