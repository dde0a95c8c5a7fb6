/* What the steps of `pillarbox setup` share. A step that fails appends the reason to `why`. */
#pragma once

#include <sys/stat.h>

#include "deploy/config/config.h"
#include "deploy/config/installed.h"
#include "proto/base/explain.h"

#define SETUP_USERS_MAX 100
#define SETUP_REPLACED_MAX 6 /* two keys, their certificates, mx.env and the smarthost's password */
#define SETUP_FILE_BYTES_MAX (1024 * 1024)
#define SETUP_UNIT "pillarbox.service"
#define SETUP_MX_USER "pillarbox-mx"
#define SETUP_RELAY_USER "pillarbox-relay"
#define SETUP_MX_FILES INSTALLED_FOLDER "/mx" /* .pem, .key and .env, as its unit names them */
#define SETUP_PACKAGE_LMTP_LISTEN "127.0.0.1:2424"
#define SETUP_API_UNIT "pillarbox@api.service"
#define SETUP_API_LISTEN "*:8443"
#define SETUP_ACME_DIRECTORY "https://acme-v02.api.letsencrypt.org/directory"

struct setup_user {
    const char *address;
    const char *password; /* NULL: it is asked for, or made up */
    bool show_password;   /* it was made up, and the account has it now */
};

/* From the options, and then from the terminal. NULL: not given. */
struct setup_answers {
    const char *domain;
    const char *hostname;
    const char *mx; /* If it is set after separate_plan, this run starts the MX frontend and the relay. */
    bool single_process;
    struct setup_user users[SETUP_USERS_MAX];
    size_t n_users;
    const char *passwords_file;
    bool self_signed;
    const char *certificate_file;
    const char *key_file;
    const char *acme_contact;
    const char *acme_directory;
    bool direct;
    const char *smarthost;
    const char *smarthost_user;
    const char *smarthost_password_file;
    const char *smarthost_password;
};

/* What a file beside the configuration was before setup replaced it. */
struct setup_replaced {
    const char *path;
    struct slice content;
    struct stat stat;
};

struct setup {
    struct setup_answers answers;
    const char *file;           /* the configuration, as it was named */
    bool file_named;            /* by --config */
    bool terminal;              /* questions may be asked */
    bool password_changed;      /* the smarthost's, which the server reads only at its start */
    bool renews;                /* a script gives a new certificate to a server that has one */
    bool console_started;       /* systemd runs the API */
    bool separated;             /* this run has linked the drop-in for the MX frontend and the relay */
    bool closes_lmtp;           /* this run empties lmtp.listen */
    const char *single_because; /* Why a new server stays one process without --single-process, or NULL. */
    struct config config;       /* what the file says now */
    struct buf before;          /* the file's text at the start */
    struct setup_replaced replaced[SETUP_REPLACED_MAX];
    size_t n_replaced;
    struct buf why;
    struct arena arena;
};

/* answers.c */
/* False: the options do not fit the usage. */
bool answers_parse(struct setup *s, int argc, char **argv);
/* Asks for what is missing, fills in defaults, reads the files with passwords, and checks it all. */
MUST_CHECK enum err answers_complete(struct setup *s);
/* Converts the name to its spelling in DNS. `what` describes it in the error message. */
MUST_CHECK enum err answers_dns_name(struct setup *s, const char *what, const char *text, const char **out);

/* questions.c */
MUST_CHECK enum err questions_ask(struct setup *s, const char *default_hostname);

/* settings.c */
/* ERR_INVAL: somebody has edited the file since the start, and a write would lose that. */
MUST_CHECK enum err settings_check_unedited(struct setup *s);
/* Writes certificate, key and smarthost password beside the configuration, and then the keys into it. */
MUST_CHECK enum err settings_write(struct setup *s);
/* Puts back the files that were replaced. False: the configuration was not among them, or cannot be written. */
bool settings_undo(struct setup *s);
/* Whether the file names certificates, or a way to get them. */
bool settings_have_tls(const struct setup *s);
/* Whether tls.certificate is one that setup has made. */
bool settings_self_signed(const struct setup *s);

/* server.c */
/* Whether systemd runs the server with this file. */
bool setup_server_is_installed(const struct setup *s);
/* Starts the installed service if no process runs with the file. */
MUST_CHECK enum err setup_server_find(struct setup *s);
/* Reloads each process, and restarts it where setup's keys need that. */
MUST_CHECK enum err setup_server_update(struct setup *s);

/* separate.c */
/* Whether systemd runs the MX frontend and the relay beside the server. */
bool separate_is_in_force(const struct setup *s);
/* Decides whether this run separates the processes, and names the MX frontend. Refuses --mx where it would not work. */
MUST_CHECK enum err separate_plan(struct setup *s);
/* Lets a relay with a user of its own read the smarthost's password. */
MUST_CHECK enum err separate_share_password(struct setup *s);
/* Restarts the server with the MX frontend and the relay beside it, or as one process, if this run changes that. */
MUST_CHECK enum err separate_apply(struct setup *s);
/* After settings_undo: makes it one process again, if it was before this run. */
void separate_undo(struct setup *s);

/* accounts.c */
MUST_CHECK enum err accounts_add(struct setup *s);

/* console.c */
/* Has systemd run the API, if the file has api.listen. Mail works without it, so a failure is only reported. */
void console_start(struct setup *s);
/* Prints the console's address and a link that signs in, or how to turn the console on. */
void console_advise(struct setup *s);

/* advice.c */
void advice_print(struct setup *s);

/* child.c */
/* Runs a program and waits for it; ERR_IO unless its exit status is 0. It reads the input as one line, or our own
 * stdin if that is NULL. Its output is appended to out, or goes to ours if that is NULL. */
MUST_CHECK enum err child_run(const char *const *argv, const char *input, struct buf *out);
/* The same for `pillarbox ctl` with up to four words. */
MUST_CHECK enum err child_ctl(const struct setup *s, const char *const words[4], const char *input, struct buf *out);
