/* Starts the console, and lets the operator in. A renewal does neither: its output goes to a log or into a mail. */
#include <stdio.h>

#include "deploy/admin/verbs/tokens/console_url.h"
#include "deploy/config/open_ports.h"
#include "deploy/program/setup/steps.h"

void console_start(struct setup *s)
{
    if (s->renews || !setup_server_is_installed(s) || s->config.api_listen[0] == '\0') {
        return;
    }
    s->console_started =
        child_run((const char *[]){"systemctl", "--quiet", "enable", "--now", SETUP_API_UNIT, NULL}, "", NULL) == OK;
    if (!s->console_started) {
        puts("The console failed to start. Run `journalctl -u " SETUP_API_UNIT "` to see why.");
    }
}

static void exposure_advise(const struct setup *s)
{
    size_t n;
    const char *open = open_ports_find(s->config.api_listen, &n);
    if (open == NULL) {
        return;
    }
    printf(
        "It listens on %.*s, so other machines can reach it and the HTTP API. To turn both off, empty api.listen in %s",
        (int)n, open, s->file);
    if (s->console_started) {
        fputs(", and run `systemctl disable --now " SETUP_API_UNIT "`", stdout);
    }
    puts(".");
}

void console_advise(struct setup *s)
{
    const char *url = NULL;
    if (s->renews) {
        return;
    }
    if (console_url(&s->config, &s->arena, &url) != OK || url == NULL) {
        printf("\nThe web console is off. To enable it, add api.listen: \"" SETUP_API_LISTEN
               "\" to %s, and run setup again.\n",
               s->file);
        return;
    }
    printf("\nThe console is at %s/", url);
    if (!s->console_started) {
        fputs(", while `pillarbox api` runs with this configuration", stdout);
    }
    puts(".");
    exposure_advise(s);
    fputs("This link signs you in as the operator. It works once and expires in an hour. `pillarbox ctl console link` "
          "creates a new one.\n\n    ",
          stdout);
    fflush(stdout);
    const char *const argv[] = {
        "/proc/self/exe", "ctl", "--data", s->config.data_dir, "console", "link", "--valid", "1h", "--url", url, NULL};
    (void)!child_run(argv, "", NULL); /* it says what went wrong */
}
