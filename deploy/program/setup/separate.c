/* --mx: has systemd run port 25 and the relay as users of their own (deploy/package/separate.conf). */
#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "deploy/program/setup/steps.h"

#define DROP_IN_FOLDER "/etc/systemd/system/" SETUP_UNIT ".d"
#define DROP_IN DROP_IN_FOLDER "/separate.conf"
#define OTHER_UNITS SETUP_MX_USER ".service", SETUP_RELAY_USER ".service"
#define SYSTEMCTL(...) child_run((const char *[]){"systemctl", "--quiet", __VA_ARGS__, NULL}, "", NULL)

static bool is_separate(const struct setup *s)
{
    return setup_server_is_installed(s) && access(DROP_IN, F_OK) == 0;
}

/* Senders that verify port 25's certificate would defer their mail. */
static bool would_lose_certificate(const struct setup *s)
{
    return settings_have_tls(s) && !settings_self_signed(s) && s->config.acme_directory[0] == '\0' &&
           s->answers.acme_contact == NULL && access(SETUP_MX_FILES ".pem", F_OK) != 0;
}

enum err separate_check(struct setup *s)
{
    const char *problem = NULL;
    if (s->answers.mx == NULL) {
        return OK;
    }
    if (!setup_server_is_installed(s) || SYSTEMCTL("is-active", SETUP_UNIT) != OK) {
        problem = "needs a single server that runs as " SETUP_UNIT;
    } else if (s->config.storage_listen[0] != '\0' || s->config.storage_publish[0] != '\0') {
        problem = "needs a server without storage.listen and storage.publish";
    } else if (!s->config.relay_enabled) {
        problem = "starts a relay, but relay.enabled is false; set it to true first";
    } else if (would_lose_certificate(s)) {
        problem = "needs a certificate for port 25 in " SETUP_MX_FILES ".pem and mx.key, or --acme";
    }
    if (problem != NULL) {
        return EXPLAIN(&s->why, ERR_INVAL, "--mx %s", problem);
    }
    return OK;
}

/* A file of root keeps its group, by which the server may be reading it. */
enum err separate_share_password(struct setup *s)
{
    const char *file = s->config.relay_password_file;
    struct stat st;
    if ((s->answers.mx == NULL && !is_separate(s)) || stat(file, &st) != 0 || st.st_uid == 0) {
        return OK;
    }
    const struct group *relay = getgrnam(SETUP_RELAY_USER);
    if (relay == NULL || chown(file, st.st_uid, relay->gr_gid) != 0 || chmod(file, 0640) != 0) {
        return EXPLAIN(&s->why, ERR_HERE(ERR_IO), "cannot change the group of %s to " SETUP_RELAY_USER, file);
    }
    return OK;
}

/* It is a link, so that upgrades can change the file. That lies below the program's prefix. */
static enum err drop_in_link(struct setup *s)
{
    char program[PATH_MAX];
    if (realpath("/proc/self/exe", program) == NULL) {
        return ERR_HERE(ERR_IO);
    }
    const char *file = arena_printf(&s->arena, "%s/share/pillarbox/separate.conf", dirname(dirname(program)));
    TRY_ALLOC(file);
    (void)mkdir(DROP_IN_FOLDER, 0755);
    if (access(file, R_OK) != 0 || symlink(file, DROP_IN) != 0) {
        return EXPLAIN(&s->why, ERR_HERE(ERR_IO), "%s cannot be linked into " DROP_IN_FOLDER ": %s", file,
                       strerror(errno));
    }
    s->separated = true;
    return SYSTEMCTL("daemon-reload");
}

enum err separate_start(struct setup *s)
{
    if (s->answers.mx == NULL) {
        return OK;
    }
    if (!is_separate(s)) {
        TRY(drop_in_link(s));
    }
    puts("restarting " SETUP_UNIT ", with " SETUP_MX_USER " and " SETUP_RELAY_USER);
    if (SYSTEMCTL("restart", SETUP_UNIT) != OK || SYSTEMCTL("start", OTHER_UNITS) != OK) {
        return EXPLAIN(&s->why, ERR_UNAVAILABLE,
                       "a systemd unit failed to start; run `journalctl -t pillarbox -p err` to see why");
    }
    return OK;
}

/* The server has stored public.mx in the directory. Its start writes the earlier keys again, if there were any. */
void separate_undo(struct setup *s)
{
    if (!s->separated) {
        return;
    }
    (void)!child_ctl(s, (const char *[4]){"public", "remove", "frontends"}, "", NULL);
    if (unlink(DROP_IN) == 0 && SYSTEMCTL("daemon-reload") == OK && SYSTEMCTL("stop", OTHER_UNITS) == OK &&
        SYSTEMCTL("restart", SETUP_UNIT) == OK) {
        puts(SETUP_UNIT " listens on port 25 again");
    }
}
