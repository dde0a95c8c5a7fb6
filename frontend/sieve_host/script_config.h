/* The settings for running scripts, shared by all callers. */
#pragma once

#include "frontend/mail/local_dmarc.h"
#include "frontend/mail/spool/spooled_message.h"
#include "frontend/mail/policy/submit_config.h"
#include "frontend/sieve/sieve.h"

/* One for a process. It is only read. */
struct script_config {
    struct backend *backend;
    struct spool_place *spool;
    const struct submit_config *submit;
    const char *hostname;
    const char *shared_prefix; /* of the names of other users' folders */
    struct local_dmarc_config dmarc;
    struct sieve_limits limits;
    uint32_t redirects_hour; /* recipients, of one account; 0: no limit */
    uint32_t generated_hour;
    bool generated_from_user; /* generated messages have their author as reverse-path, in place of the null path */
    bool detail_folders;      /* as in smtp_server_config, and so is the next */
    bool relay_accept;
};

/* A view for a run. It lives as long as the message stays as it is. */
struct sieve_message script_message_of(const struct spooled_message *mail);

/* Exports zeros before the first use. */
void script_metrics_register(void);
