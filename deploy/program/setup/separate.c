/* Has systemd run port 25 and the relay as users of their own (deploy/package/separate.conf). */
#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "deploy/program/setup/steps.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define DOMAINS_BYTES_MAX (1024 * 1024 * 1024)
#define DROP_IN_FOLDER "/etc/systemd/system/" SETUP_UNIT ".d"
#define DROP_IN DROP_IN_FOLDER "/separate.conf"
#define OTHER_UNITS SETUP_MX_USER ".service", SETUP_RELAY_USER ".service"
#define SYSTEMCTL(...) child_run((const char *[]){"systemctl", "--quiet", __VA_ARGS__, NULL}, "", NULL)

bool separate_is_in_force(const struct setup *s)
{
    return setup_server_is_installed(s) && access(DROP_IN, F_OK) == 0;
}

/* Senders that verify port 25's certificate would defer their mail. */
static bool would_lose_certificate(const struct setup *s)
{
    return settings_have_tls(s) && !settings_self_signed(s) && s->config.acme_directory[0] == '\0' &&
           s->answers.acme_contact == NULL && access(SETUP_MX_FILES ".pem", F_OK) != 0;
}

/* Returns why the MX frontend and the relay cannot run beside this server, or NULL if they can. */
static const char *obstacle_find(const struct setup *s)
{
    if (!setup_server_is_installed(s) || SYSTEMCTL("is-active", SETUP_UNIT) != OK) {
        return "needs a single server that runs as " SETUP_UNIT;
    }
    if (s->config.storage_listen[0] != '\0' || s->config.storage_publish[0] != '\0') {
        return "needs a server without storage.listen and storage.publish";
    }
    if (s->config.smtp_listen[0] == '\0' && s->config.smtp_proxy_listen[0] == '\0') {
        return "needs an address in smtp.listen";
    }
    if (!s->config.relay_enabled) {
        return "starts a relay, but relay.enabled is false";
    }
    return NULL;
}

static enum err domains_exist(struct setup *s, bool *out)
{
    SCOPED_BUF(domains, DOMAINS_BYTES_MAX);
    enum err e = child_ctl(s, (const char *[4]){"domain", "list"}, "", &domains);
    if (e != OK) {
        return EXPLAIN(&s->why, e, "`pillarbox ctl domain list` failed, and nothing was changed");
    }
    *out = slice_trim(buf_slice(&domains)).n > 0;
    return OK;
}

/* The name differs from the server's, because the MX frontend gets the private key of the certificate for it. */
static enum err mx_name_choose(struct setup *s)
{
    struct setup_answers *a = &s->answers;
    struct slice hosts = slice_str(s->config.cluster_mx_hosts);
    const char *name = arena_printf(&s->arena, "mx.%s", a->domain);
    if (hosts.n > 0) {
        name = arena_slice_str(&s->arena, piece_take(&hosts, ','));
    }
    TRY_ALLOC(name);
    TRY(answers_dns_name(s, "host name for the MX frontend; choose one with --mx", name, &a->mx));
    if (s->config.cluster_mx_hosts[0] == '\0' && strcmp(a->mx, a->hostname) == 0) {
        a->mx = arena_printf(&s->arena, "mx1%s", a->hostname + strlen("mx"));
        TRY_ALLOC(a->mx);
    }
    return OK;
}

/* A server that already receives mail changes only with --mx, because its MX name and the user that needs access to its
 * milters' sockets would change. Scripts also run setup after each renewal of a certificate. */
static enum err default_plan(struct setup *s, bool has_domains)
{
    const bool is_first_run = !settings_have_tls(s) && !separate_is_in_force(s);
    if (!has_domains || (is_first_run && strstr(s->config.milter_servers, "unix:") == NULL)) {
        return mx_name_choose(s);
    }
    return OK;
}

enum err separate_plan(struct setup *s)
{
    bool has_domains;
    if (s->answers.single_process) {
        return OK;
    }
    const char *obstacle = obstacle_find(s);
    if (obstacle != NULL && s->answers.mx != NULL) {
        return EXPLAIN(&s->why, ERR_INVAL, "--mx %s", obstacle);
    }
    if (obstacle != NULL) {
        s->single_because = obstacle;
        return OK;
    }
    TRY(domains_exist(s, &has_domains));
    if (s->answers.mx == NULL) {
        TRY(default_plan(s, has_domains));
    } else if (has_domains && would_lose_certificate(s)) {
        return EXPLAIN(&s->why, ERR_INVAL,
                       "--mx needs a certificate for port 25 in " SETUP_MX_FILES ".pem and mx.key, or --acme");
    }
    /* Through LMTP, the MX frontend's user could reach the server's own parser. */
    s->closes_lmtp = s->answers.mx != NULL && !has_domains && s->config.lmtp_networks[0] == '\0' &&
                     strcmp(s->config.lmtp_listen, SETUP_PACKAGE_LMTP_LISTEN) == 0;
    return OK;
}

/* A file of root keeps its group, by which the server may be reading it. */
enum err separate_share_password(struct setup *s)
{
    const char *file = s->config.relay_password_file;
    struct stat st;
    if ((s->answers.mx == NULL && !separate_is_in_force(s)) || stat(file, &st) != 0 || st.st_uid == 0) {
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

static enum err single_process_restore(struct setup *s)
{
    if (unlink(DROP_IN) != 0 || SYSTEMCTL("daemon-reload") != OK || SYSTEMCTL("stop", OTHER_UNITS) != OK ||
        SYSTEMCTL("restart", SETUP_UNIT) != OK) {
        return EXPLAIN(&s->why, ERR_UNAVAILABLE,
                       "\n" SETUP_UNIT
                       " did not restart as one process; run `journalctl -t pillarbox -p err` to see why");
    }
    puts(SETUP_UNIT " listens on port 25 again");
    return OK;
}

enum err separate_apply(struct setup *s)
{
    if (s->answers.single_process && separate_is_in_force(s)) {
        return single_process_restore(s);
    }
    if (s->answers.mx == NULL) {
        return OK;
    }
    if (!separate_is_in_force(s)) {
        TRY(drop_in_link(s));
    }
    puts("restarting " SETUP_UNIT ", with " SETUP_MX_USER " and " SETUP_RELAY_USER);
    if (SYSTEMCTL("restart", SETUP_UNIT) != OK || SYSTEMCTL("start", OTHER_UNITS) != OK) {
        return EXPLAIN(&s->why, ERR_UNAVAILABLE,
                       "a systemd unit failed to start; run `journalctl -t pillarbox -p err` to see why");
    }
    (void)!SYSTEMCTL("try-restart", SETUP_API_UNIT); /* Its unit hides only the sockets that exist when it starts. */
    return OK;
}

/* The server has stored public.mx in the directory. Its start writes the earlier keys again, if there were any. */
void separate_undo(struct setup *s)
{
    if (!s->separated) {
        return;
    }
    (void)!child_ctl(s, (const char *[4]){"public", "remove", "frontends"}, "", NULL);
    (void)!single_process_restore(s); /* The reason is added to that of the failed step. */
}
