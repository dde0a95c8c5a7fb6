/* pillarbox-ldap (README.md). Its exit status is 0 after SIGTERM, 2 if its arguments or its configuration are refused,
 * and 1 after any other failure. */
#include <signal.h>
#include <stdio.h>

#include "deploy/ldap/ldapd_connection.h"
#include "deploy/ldap/ldapd_server.h"
#include "proto/base/crash.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/base/version.h"

#define CONFIG_PATH "/etc/pillarbox/ldap.yaml"
#define CONFIG_BYTES_MAX (64 * 1024)
#define USAGE                                                                                                          \
    "usage: pillarbox-ldap [--config FILE]\n"                                                                          \
    "Checks passwords in an LDAP directory, for `pillarbox ctl domain login`. FILE is " CONFIG_PATH " by default.\n"

static enum err configure(const char *path, struct arena *arena, struct ldapd_config *out, struct buf *why)
{
    SCOPED_BUF(yaml, CONFIG_BYTES_MAX);
    TRY(file_read(path, &yaml, why));
    TRY(ldapd_config_parse(buf_slice(&yaml), arena, out, why));
    return ldapd_connection_setup(out, why);
}

static enum err serve_until_signal(const struct ldapd_config *config, struct buf *why)
{
    struct ldapd_server server = {.config = NULL};
    sigset_t stop;
    int which;
    sigemptyset(&stop);
    sigaddset(&stop, SIGTERM);
    sigaddset(&stop, SIGINT);
    pthread_sigmask(SIG_BLOCK, &stop, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    enum err e = ldapd_server_start(&server, config, why);
    if (e == OK) {
        log_info("ldap.ready", "pillarbox-ldap is ready", LOG_STR("address", config->listen),
                 LOG_STR("version", PB_VERSION));
        sigwait(&stop, &which);
    }
    ldapd_server_stop(&server);
    return e;
}

static int ldapd_run(const char *path)
{
    struct ldapd_config config;
    int status = 2;
    SCOPED_ARENA(arena, 8 * CONFIG_BYTES_MAX);
    SCOPED_BUF(why, CONFIG_BYTES_MAX);
    log_journal_detect();
    crash_handlers_install();
    enum err e = configure(path, &arena, &config, &why);
    if (e == OK) {
        status = 1;
        e = serve_until_signal(&config, &why);
    }
    if (e == OK) {
        return 0;
    }
    log_error("ldap.start", "pillarbox-ldap could not start", LOG_STR("config", path),
              LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    return status;
}

int main(int argc, char **argv)
{
    if (argc == 1) {
        return ldapd_run(CONFIG_PATH);
    }
    if (argc == 3 && strcmp(argv[1], "--config") == 0) {
        return ldapd_run(argv[2]);
    }
    if (argc == 2 && strcmp(argv[1], "--help") == 0) {
        return fputs(USAGE, stdout) < 0;
    }
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        return printf("pillarbox-ldap %s\n", PB_VERSION) < 0;
    }
    (void)fputs(USAGE, stderr);
    return 2;
}
