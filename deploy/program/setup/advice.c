/* Prints what the operator does next. */
#include <stdio.h>

#include "deploy/program/setup/steps.h"
#include "proto/base/piece.h"

#define ADDRESS_BYTES_MAX 100

/* Prints a word so that a shell takes it as it is. */
static void shell_word_print(const char *word)
{
    static const char harmless[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@._-+/:";
    if (word[strspn(word, harmless)] == '\0') {
        printf(" %s", word);
        return;
    }
    fputs(" '", stdout);
    for (; *word != '\0'; word++) {
        if (*word == '\'') {
            fputs("'\\'", stdout);
        }
        putchar(*word);
    }
    putchar('\'');
}

/* Begins the line of a command that acts on this server. */
static void command_begin(const struct setup *s, const char *command, const char *words)
{
    printf("    pillarbox %s", command);
    if (s->file_named) {
        fputs(" --config", stdout);
        shell_word_print(s->file);
    }
    fputs(words, stdout);
    shell_word_print(s->answers.domain);
}

/* Writes how this machine reaches the first address of a listener, and returns its port. NULL: it is off. */
static const char *listener_address(const char *listen, char out[ADDRESS_BYTES_MAX])
{
    struct slice list = slice_str(listen);
    struct slice address = piece_take(&list, ',');
    if (slice_istarts_with(address, "*:")) {
        snprintf(out, ADDRESS_BYTES_MAX, "127.0.0.1%.*s", (int)address.n - 1, (const char *)address.p + 1);
    } else {
        snprintf(out, ADDRESS_BYTES_MAX, "%.*s", (int)address.n, (const char *)address.p);
    }
    const char *colon = strrchr(out, ':');
    if (colon == NULL) {
        return NULL;
    }
    return colon + 1;
}

static void dns_advise(const struct setup *s)
{
    puts("\nPublish these records in DNS:\n");
    (void)!child_ctl(s, (const char *[4]){"domain", "dns", s->answers.domain}, "", NULL); /* it says what went wrong */
    puts("\nThen check them:\n");
    command_begin(s, "ctl", " domain dns");
    puts(" --check");
}

static void certificate_advise(const struct setup *s)
{
    if (s->config.acme_directory[0] != '\0') {
        printf("\nThe certificate will be obtained automatically once port 80 of %s reaches this server.\n",
               s->answers.hostname);
    } else if (settings_self_signed(s)) {
        puts("\nThe certificate is self-signed, so mail programs will ask whether to trust it.\nOnce DNS points to "
             "this server, run this command to get one from Let's Encrypt:\n");
        command_begin(s, "setup", "");
        puts(" --acme YOUR-MAIL-ADDRESS");
    } else if (s->answers.certificate_file != NULL) {
        puts("\nThe server has a copy of your certificate. Run the same setup again after each renewal.");
    }
}

static void single_process_advise(const struct setup *s)
{
    if (s->answers.single_process || s->renews || separate_is_in_force(s)) {
        return;
    }
    if (s->single_because != NULL) {
        printf("\nSetup has started no separate MX frontend, because that %s.\n", s->single_because);
        return;
    }
    puts("\nThe process on port 25 can read stored mail. Run this command to give port 25 a process of its own:\n");
    command_begin(s, "setup", "");
    puts(" --mx NAME-FOR-MX-RECORDS");
}

static void mx_advise(const struct setup *s)
{
    if (s->answers.mx == NULL) {
        single_process_advise(s);
        return;
    }
    printf("\nOther servers deliver to %s, so publish this machine's address for that name too.\n", s->answers.mx);
    if (s->config.acme_directory[0] == '\0') {
        puts("Those servers are shown the certificate " SETUP_MX_FILES
             ".pem, which is self-signed unless you have put one there.");
    }
    if (s->config.lmtp_listen[0] != '\0') {
        puts("Set lmtp.listen to an empty value unless you use LMTP: an intruder in the process on port 25 could reach "
             "the LMTP port.");
        puts("Then run `pillarbox ctl service retire lmtp`.");
    }
}

/* A balancer is taken to offer the standard ports. */
static void clients_advise(const struct setup *s)
{
    const struct config *c = &s->config;
    const struct {
        const char *protocol;
        const char *listen;
        const char *proxy_listen;
        const char *balancer_port;
        const char *security;
    } ports[] = {{"IMAP", c->imaps_listen, c->imaps_proxy_listen, "993", "TLS"},
                 {"IMAP", c->imap_listen, c->imap_proxy_listen, "143", "STARTTLS"},
                 {"POP3", c->pop3s_listen, c->pop3s_proxy_listen, "995", "TLS"},
                 {"POP3", c->pop3_listen, c->pop3_proxy_listen, "110", "STARTTLS"},
                 {"SMTP", c->submissions_listen, c->submissions_proxy_listen, "465", "TLS"},
                 {"SMTP", c->submission_listen, c->submission_proxy_listen, "587", "STARTTLS"},
                 {"ManageSieve", c->managesieve_listen, c->managesieve_proxy_listen, "4190", "STARTTLS"}};
    char address[ADDRESS_BYTES_MAX];
    puts("\nMail programs log in with the full address as the user name:\n");
    for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++) {
        bool balanced = ports[i].proxy_listen[0] != '\0';
        const char *port = balanced ? ports[i].balancer_port : listener_address(ports[i].listen, address);
        if (port != NULL) {
            printf("    %s  %s  port %s  %s\n", ports[i].protocol, s->answers.hostname, port, ports[i].security);
        }
    }
}

static void first_mail_advise(const struct setup *s)
{
    const char *user = s->answers.users[0].address;
    char smtp[ADDRESS_BYTES_MAX];
    char imaps[ADDRESS_BYTES_MAX];
    if (listener_address(s->config.smtp_listen, smtp) == NULL ||
        listener_address(s->config.imaps_listen, imaps) == NULL) {
        return;
    }
    puts("\nTo send a test message on this machine and read it, run:\n");
    printf("    printf 'Subject: Hello\\r\\n\\r\\nIt works.\\r\\n' | curl -sS -T - 'smtp://%s/localhost' --mail-rcpt",
           smtp);
    shell_word_print(user);
    printf("\n    curl -k 'imaps://%s/INBOX;MAILINDEX=1' -u", imaps);
    shell_word_print(user);
    putchar('\n');
}

void advice_print(struct setup *s)
{
    dns_advise(s);
    mx_advise(s);
    certificate_advise(s);
    clients_advise(s);
    console_advise(s);
    if (s->answers.n_users > 0) {
        first_mail_advise(s);
    } else {
        puts("\nRun this command to add a user, who also becomes the postmaster if there is none yet:\n");
        command_begin(s, "setup", "");
        puts(" --user NAME");
    }
    putchar('\n');
}
