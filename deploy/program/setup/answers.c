/* The options of `pillarbox setup`, their defaults and their checks. */
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/ctl/ctl_words.h"
#include "deploy/config/installed.h"
#include "deploy/program/setup/steps.h"
#include "frontend/dns/endpoint.h"
#include "proto/base/bom.h"
#include "proto/base/file.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "deploy/admin/verbs/context/text.h"

#define PASSWORD_BYTES_MAX 1024

static bool options_fit(const struct setup_answers *a)
{
    bool own = a->certificate_file != NULL;
    bool acme = a->acme_contact != NULL;
    bool smarthost = a->smarthost != NULL;
    bool login = a->smarthost_user != NULL;
    return a->self_signed + own + acme <= 1 && own == (a->key_file != NULL) && (acme || a->acme_directory == NULL) &&
           !(a->direct && smarthost) && (smarthost || !login) && (login || a->smarthost_password_file == NULL) &&
           (a->n_users > 0 || a->passwords_file == NULL) && !(a->single_process && a->mx != NULL);
}

bool answers_parse(struct setup *s, int argc, char **argv)
{
    struct setup_answers *a = &s->answers;
    const char *user;
    s->file = ctl_option(&argc, argv, "--config");
    s->file_named = s->file != NULL;
    if (!s->file_named) {
        s->file = installed_path();
    }
    a->hostname = ctl_option(&argc, argv, "--hostname");
    a->mx = ctl_option(&argc, argv, "--mx");
    a->single_process = ctl_flag(&argc, argv, "--single-process");
    while (a->n_users < SETUP_USERS_MAX && (user = ctl_option(&argc, argv, "--user")) != NULL) {
        a->users[a->n_users++].address = user;
    }
    a->passwords_file = ctl_option(&argc, argv, "--passwords");
    a->self_signed = ctl_flag(&argc, argv, "--self-signed");
    a->certificate_file = ctl_option(&argc, argv, "--certificate");
    a->key_file = ctl_option(&argc, argv, "--key");
    a->acme_contact = ctl_option(&argc, argv, "--acme");
    a->acme_directory = ctl_option(&argc, argv, "--acme-directory");
    a->direct = ctl_flag(&argc, argv, "--direct");
    a->smarthost = ctl_option(&argc, argv, "--smarthost");
    a->smarthost_user = ctl_option(&argc, argv, "--smarthost-user");
    a->smarthost_password_file = ctl_option(&argc, argv, "--smarthost-password");
    a->domain = argv[0];
    return argc == 1 && argv[0][0] != '-' && options_fit(a);
}

/* --- names --- */

enum err answers_dns_name(struct setup *s, const char *what, const char *text, const char **out)
{
    struct slice ascii;
    struct ip ip;
    if (domain_name_parse(&s->arena, slice_str(text), DOMAIN_HOSTED, &ascii) != OK ||
        slice_find(ascii, '.') == ascii.n || ip_parse(ascii, &ip) == OK) {
        return EXPLAIN(&s->why, ERR_INVAL, "'%s' is not a full %s", text, what);
    }
    *out = arena_slice_str(&s->arena, ascii);
    TRY_ALLOC(*out);
    return OK;
}

/* NULL: there is no memory. */
static const char *hostname_default(struct setup *s, const char *domain)
{
    char machine[HOST_NAME_MAX + 1] = "";
    if (strchr(s->config.hostname, '.') != NULL) {
        return arena_strdup(&s->arena, s->config.hostname);
    }
    (void)gethostname(machine, sizeof(machine) - 1);
    const char *dot = strchr(machine, '.');
    if (dot != NULL && slice_ieq_str(slice_str(dot + 1), domain)) {
        return arena_strdup(&s->arena, machine);
    }
    return arena_printf(&s->arena, "mail.%s", domain);
}

/* Says what `ctl user add` would say of it. */
static bool address_is_good(const char *address)
{
    const struct phrase *problem = mail_address_problem(slice_str(address), MAIL_ADDRESS_HOSTED);
    if (problem != NULL) {
        fprintf(stderr, "pillarbox ctl: user add: '%s': %s\n", verb_printable(address) ? address : "ADDRESS",
                phrase_text(problem));
    }
    return problem == NULL;
}

static enum err user_complete(struct setup *s, const char *domain, struct setup_user *u)
{
    const char *theirs = domain;
    if (!mail_address_has_at(slice_str(u->address))) {
        u->address = arena_printf(&s->arena, "%s@%s", u->address, s->answers.domain);
    } else {
        TRY(answers_dns_name(s, "domain", mail_address_domain(u->address), &theirs));
    }
    TRY_ALLOC(u->address);
    if (u->address[0] == '-' || strcmp(theirs, domain) != 0 || !address_is_good(u->address)) {
        return EXPLAIN(&s->why, ERR_INVAL,
                       "'%s' cannot be a user of %s; the user must be a valid name or address in that domain",
                       u->address, s->answers.domain);
    }
    return OK;
}

/* --- passwords --- */

static enum err stdin_read(struct buf *out)
{
    for (int c = getchar(); c != EOF; c = getchar()) {
        TRY(buf_append_u8(out, (uint8_t)c));
    }
    return OK;
}

/* Gives the file's lines, which must be exactly n. */
static enum err passwords_read(struct setup *s, const char *file, size_t n, const char **out)
{
    SCOPED(buf_wipe) struct buf text = {.limit_bytes = SETUP_FILE_BYTES_MAX};
    if (strcmp(file, "-") == 0) {
        TRY(stdin_read(&text));
    } else {
        TRY(file_read(file, &text, &s->why));
    }
    struct slice rest = bom_skip(buf_slice(&text));
    for (size_t i = 0; i < n; i++) {
        struct slice line = piece_cut(&rest, '\n');
        line = slice_sub(line, 0, slice_find(line, '\r'));
        if (line.n == 0 || line.n > PASSWORD_BYTES_MAX || slice_find(line, '\0') < line.n) {
            return EXPLAIN(&s->why, ERR_INVAL, "%s: line %zu must be a password in UTF-8 of at most %d bytes", file,
                           i + 1, PASSWORD_BYTES_MAX);
        }
        out[i] = arena_slice_str(&s->arena, line);
        TRY_ALLOC(out[i]);
    }
    if (slice_trim(rest).n > 0) {
        return EXPLAIN(&s->why, ERR_INVAL, "%s has more lines than the %zu that are needed, one for each password",
                       file, n);
    }
    return OK;
}

static enum err passwords_complete(struct setup *s)
{
    struct setup_answers *a = &s->answers;
    const char *passwords[SETUP_USERS_MAX] = {NULL};
    if (a->passwords_file != NULL) {
        TRY(passwords_read(s, a->passwords_file, a->n_users, passwords));
    }
    for (size_t i = 0; i < a->n_users; i++) {
        a->users[i].password = passwords[i];
    }
    if (a->smarthost_password_file != NULL) {
        return passwords_read(s, a->smarthost_password_file, 1, &a->smarthost_password);
    }
    if (a->smarthost_user != NULL && a->smarthost_password == NULL) {
        return EXPLAIN(&s->why, ERR_INVAL, "--smarthost-user needs --smarthost-password FILE");
    }
    return OK;
}

enum err answers_complete(struct setup *s)
{
    struct setup_answers *a = &s->answers;
    const char *domain;
    TRY(answers_dns_name(s, "domain, such as example.org", a->domain, &domain));
    const char *hostname = hostname_default(s, domain);
    TRY_ALLOC(hostname);
    if (s->terminal) {
        TRY(questions_ask(s, hostname));
    }
    if (a->hostname != NULL) {
        hostname = a->hostname;
    }
    TRY(answers_dns_name(s, "host name, such as mail.example.org", hostname, &a->hostname));
    if (a->mx != NULL) {
        TRY(answers_dns_name(s, "host name, such as mx.example.org", a->mx, &a->mx));
    }
    for (size_t i = 0; i < a->n_users; i++) {
        TRY(user_complete(s, domain, &a->users[i]));
    }
    if (a->acme_contact != NULL && !mail_address_valid(slice_str(a->acme_contact), MAIL_ADDRESS_REMOTE)) {
        return EXPLAIN(&s->why, ERR_INVAL, "the contact for ACME must be a mail address");
    }
    return passwords_complete(s);
}
