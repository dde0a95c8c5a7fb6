/* What all roles do between their start and their drain: tell systemd how they are, and wait for signals. All of it
 * runs on the main thread. */
#ifndef DEPLOY_PROGRAM_SERVICE_SERVICE_H
#define DEPLOY_PROGRAM_SERVICE_SERVICE_H

#include "deploy/program/server_config.h"

/* A role that has started. */
struct service {
    const struct config *config;
    void *user;
    /* What /readyz asks. */
    bool (*ready)(void *user);
    void (*reload)(void *user);
};

/* Call this first: it blocks the signals in this thread, and so in all threads that it starts. */
MUST_CHECK enum err service_begin(void);
/* Says why the start failed, where `systemctl status` shows it. */
void service_failed(struct buf *why, enum err e);
/* Returns when the role is to drain. */
void service_run(const struct service *s);
void service_end(void);

#endif /* DEPLOY_PROGRAM_SERVICE_SERVICE_H */
