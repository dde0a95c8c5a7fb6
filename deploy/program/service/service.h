/* What all roles do between their start and their drain: tell systemd how they are, reload, and wait for the signal to
 * stop. All of it runs on the main thread. */
#pragma once

#include "deploy/config/server_config.h"
#include "deploy/program/service/port_holders.h"

struct service {
    /* The role gets these. */
    const char *name;
    const struct config_options *options;
    const struct config *config;
    /* The role sets these before service_run. */
    const char *data_dir; /* NULL: it has none */
    void *user;
    bool (*ready)(void *user);        /* what /readyz asks */
    bool (*must_restart)(void *user); /* asked every second; may be NULL */
    /* What a reload checks beyond single values. ERR_INVAL with the reasons. */
    enum err (*config_check)(const struct config *c, struct buf *why);
    /* As certificates_reload; ERR_UNSUPPORTED: the change needs a restart. NULL: the role has no clients. */
    enum err (*certificates_reload)(void *user, const struct config *c, struct buf *why);
    /* service_run sets this: after the role has stopped, the process is to start again. */
    bool restart;
};

/* Call this first: it blocks the signals in this thread, and so in all threads that it starts. */
void service_begin(void);
/* Once the configuration is loaded. Confines the process, and then starts its first threads: the log's and the
 * watchdog's. argv: the whole command line. */
MUST_CHECK enum err service_prepare(const struct service *s, char **argv);
/* After the role has closed its ports (enum role_ports). Completes the reason why the start failed, and tells systemd.
 */
void service_failed(const struct config *c, unsigned ports, struct buf *why, enum err e);
/* Returns when the role is to drain. */
void service_run(struct service *s);
void service_end(void);
