#include "deploy/program/manual/manual.h"

#include <stdio.h>

#include "deploy/config/config_keys.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/config/installed.h"
#include "deploy/program/manual/roff.h"
#include "proto/base/piece.h"
#include "deploy/admin/ctl/ctl_words.h"

#define INSTALLED_FILE INSTALLED_FOLDER "/" INSTALLED_NAME
#define HELP_COLUMNS 79

/* --- pillarbox(8) --- */

static void commands_section(void)
{
    roff_section("COMMANDS");
    for (const struct command *c = commands; c->name != NULL; c++) {
        roff_item(c->name, c->args);
        roff_text(c->help);
        roff_text(c->more);
    }
}

static void systemd_section(void)
{
    roff_section("SYSTEMD");
    roff_text(
        "The server roles are designed for `Type=notify`. A process reports that it is ready when its ports are open "
        "and storage answers, or at the latest five seconds after the ports are open, because a cluster node may "
        "depend on nodes that start after it. `systemctl status` shows whether storage answers, and why startup is "
        "waiting or has failed. A process extends the startup timeout while it replays a log, or waits for free disk "
        "space or for its cluster.\nIf `WatchdogSec=` is set (10 seconds or more), systemd terminates a process in "
        "which an event loop or the store's writer is stuck. A slow disk or a lost majority does not count as being "
        "stuck.\nEach line in the journal has a priority, so `journalctl -p warning` finds warnings and errors.");
}

static void program_page(void)
{
    roff_title("pillarbox", 8, "mail store with SMTP, LMTP, POP3 and IMAP");
    roff_section("SYNOPSIS");
    roff_text("`pillarbox` COMMAND [`--config` FILE] [`--set` KEY=VALUE]... [ARGUMENT]...");
    roff_section("DESCRIPTION");
    roff_text("Pillarbox receives, stores and sends mail, on one machine or as a cluster. The commands `all`, "
              "`storage`, `frontend`, `mx`, `relay` and `api` are its server roles. They run in the foreground and log "
              "JSON lines to standard error.");
    commands_section();
    roff_section("OPTIONS");
    roff_item("--config", "FILE");
    roff_text("The configuration file, described in `pillarbox.yaml`(5). Without this option, a server role reads no "
              "configuration file.");
    roff_item("--set", "KEY=VALUE");
    roff_text("Sets a key, overriding the file and the environment.");
    roff_section("SIGNALS");
    roff_item("SIGTERM, SIGINT", "");
    roff_text("Stop accepting clients, let running commands finish, and exit.");
    roff_item("SIGHUP", "");
    roff_text("Reload the configuration as `pillarbox reload` does, and log the outcome.");
    systemd_section();
    roff_section("EXIT STATUS");
    roff_text("0: success. 1: failure. 2: the command line or the configuration is invalid.");
    roff_section("SEE ALSO");
    roff_text("`pillarbox.yaml`(5), `pillarbox-ctl`(8)");
}

/* --- pillarbox-ctl(8) --- */

static void search_section(void)
{
    roff_section("FINDING THE NODE");
    roff_text("The storage node is selected by the first of the following that applies:");
    roff_item("--node", "URL");
    roff_text("The RPC address of a storage node, such as tcp://127.0.0.1:2100.");
    roff_item("--data", "DIR");
    roff_text("A data directory. The node is contacted through the socket in this directory. `--set data_dir=`DIR and "
              "the variable `PILLARBOX_DATA_DIR` have the same effect.");
    roff_item("--config", "FILE");
    roff_text("The data directory that this file names.");
    roff_item("./pillarbox-data", "");
    roff_text("This data directory, if it exists.");
    roff_item(INSTALLED_FILE, "");
    roff_text("The data directory that this file names, if the file exists. Set the variable `PILLARBOX_ETC` to look "
              "for the file in a directory other than " INSTALLED_FOLDER ".");
}

static void ctl_page(void)
{
    roff_title("pillarbox-ctl", 8, "manage domains, users, queued mail and nodes of Pillarbox");
    roff_section("SYNOPSIS");
    roff_text("`pillarbox ctl` [`--data` DIR | `--node` URL] COMMAND [ARGUMENT]...");
    roff_section("DESCRIPTION");
    roff_text("The administration tool. It sends requests to a storage node, and prints results on standard output and "
              "problems on standard error. Only root and the server's user may use the socket in a data directory.");
    search_section();
    roff_section("COMMANDS");
    for (const struct verb_def *p = ctl_command_next(NULL); p != NULL; p = ctl_command_next(p)) {
        char room[CTL_USAGE_BYTES];
        roff_item(p->name, ctl_usage(p, room));
        roff_text(p->help);
    }
    roff_section("EXIT STATUS");
    roff_text("0: success. 1: the command was refused or failed. 2: the command line or the configuration is invalid. "
              "3: a check could not be performed. 4: `health` found warnings.");
    roff_section("SEE ALSO");
    roff_text("`pillarbox.yaml`(5), `pillarbox`(8)");
}

/* --- pillarbox.yaml(5) --- */

static void keys_section(void)
{
    char facts[CONFIG_FACTS_BYTES_MAX];
    roff_section("KEYS");
    for (size_t i = 0; i < config_keys_n; i++) {
        config_key_facts(&config_keys[i], facts);
        roff_item(config_keys[i].key, "");
        roff_text(config_keys[i].doc);
        roff_text(facts);
    }
}

static void keys_page(void)
{
    roff_title("pillarbox.yaml", 5, "configuration of Pillarbox");
    roff_section("SYNOPSIS");
    roff_text(INSTALLED_FILE);
    roff_section("DESCRIPTION");
    roff_text("The file is a YAML mapping. A key can be written with dots or nested. The following two forms are "
              "equivalent:");
    roff_example("imap.idle_timeout: 20 min\nimap:\n  idle_timeout: 20 min");
    roff_text("Values are taken from the default, the file, the environment and `--set` KEY=VALUE, in that order. "
              "Later sources override earlier ones.\nSizes are whole numbers with B, KiB, MiB, GiB or TiB, and times "
              "are whole numbers with ms, s, min, h or d. Several values are separated by commas. A text key without a "
              "value is set to the empty string; any other key without a value keeps its default.\nUnknown keys, "
              "invalid values and an empty file are refused. `pillarbox config --config` FILE reports each error, or "
              "prints the effective configuration.\n`pillarbox reload` applies the keys that are marked accordingly "
              "below. All other keys need a restart.");
    keys_section();
    roff_section("SEE ALSO");
    roff_text("`pillarbox`(8), `pillarbox-ctl`(8)");
}

int manual_run(const struct command *self, int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*print)(void);
    } pages[] = {{"pillarbox.8", program_page}, {"pillarbox-ctl.8", ctl_page}, {"pillarbox.yaml.5", keys_page}};
    (void)self;
    for (size_t i = 0; argc == 1 && i < sizeof(pages) / sizeof(pages[0]); i++) {
        if (strcmp(argv[0], pages[i].name) == 0) {
            pages[i].print();
            return fflush(stdout) != 0 || ferror(stdout) != 0;
        }
    }
    return COMMAND_USAGE;
}

/* --- --help --- */

static void wrapped_print(struct slice text)
{
    size_t column = 0;
    while (text.n > 0) {
        struct slice word = piece_cut(&text, ' ');
        bool last = text.n == 0 || column + word.n + 1 + slice_find(text, ' ') > HELP_COLUMNS;
        printf("%.*s%c", (int)word.n, (const char *)word.p, " \n"[last]);
        column += word.n + 1;
        if (last) {
            column = 0;
        }
    }
}

void manual_help_print(const struct command *c)
{
    printf("usage: pillarbox %s %s\n\n%s\n", c->name, c->args, c->help);
    for (struct slice rest = slice_str(c->more); rest.n > 0;) {
        putchar('\n');
        wrapped_print(piece_take(&rest, '\n'));
    }
}
