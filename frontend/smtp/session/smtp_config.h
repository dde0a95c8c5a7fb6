/* What the program gives to the three receivers. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "frontend/auth/auth.h"
#include "frontend/backend/backend.h"
#include "frontend/mail/policy/submit_config.h"
#include "frontend/sign/dkim.h"
#include "frontend/smtp/syntax/smtp_dot.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"

struct dmarc_counter;
struct dns;
struct filters;
struct abuse;
struct srs_rate;
struct networks;
struct script_config;
struct spool_place;

struct smtp_server_config {
    struct backend *backend;
    struct auth *auth;       /* may be NULL when no submission listener uses the config */
    const char *hostname;    /* in the greeting, Received: and generated Message-IDs */
    const char *postmaster;  /* whom <postmaster> without a domain means; NULL or "": looked for (cmd/rcpt.c) */
    struct clock *clock;     /* NULL: the system's */
    struct rng *rng;         /* NULL: the system's */
    uint32_t line_bytes_max; /* of a command with its CRLF; RFC 5321, 4.5.3.1.4 asks for 512 */
    uint32_t recipients_max; /* of a transaction, aliases expanded */
    uint64_t message_bytes_max;
    uint64_t body_budget_bytes; /* buffers of all messages being received by the process; beyond: 451 4.3.2 */
    uint32_t errors_soft;       /* after so many refusals every further one is delayed */
    uint32_t errors_hard;       /* 421 and the end */
    uint32_t error_delay_ms;
    uint32_t auth_failures_max; /* of a connection */
    uint32_t greet_delay_ms;    /* MX, with abuse control: how long unknown clients must be silent before the banner
                                 * (postscreen's pregreet test) */
    uint64_t command_ms;        /* waiting for a command */
    uint64_t data_read_ms;      /* waiting for more data */
    uint64_t data_deadline_ms;  /* a whole DATA */
    uint64_t data_grace_ms;     /* the data rate is looked at after this */
    uint32_t data_rate_min;     /* bytes a second */
    uint32_t received_max;      /* Received: fields, loop detection */
    enum smtp_bare bare_mx, bare_submission, bare_lmtp;
    enum smtp_bare bare_mx_chunks; /* replaces bare_mx for the content of BDAT */
    bool pipelining_strict;        /* input after a command that must end a group is 554 and the end */
    bool detail_folders;           /* a detail goes to the folder of that name when there is one */
    bool quota_permanent;          /* over quota is 552 5.2.2 instead of 452 4.2.2 */

    const struct script_config *scripts;  /* NULL: no Sieve script is run */
    const struct networks *lmtp_networks; /* who may use LMTP; NULL: everybody */
    bool lmtp_networks_unset;             /* The operator has listed no networks, so refusals are an outage. */

    /* Mail from other servers. NULL: there is none of it. */
    const struct networks *xclient_networks;
    const struct networks *filter_networks; /* whose mail is neither verified nor filtered nor limited */
    struct abuse *abuse;
    struct srs_rate *srs_rate;
    struct spool_place *spool;   /* needed to verify and to filter */
    struct dns *verify_dns;      /* NULL: mail is not verified */
    uint64_t verify_ms;          /* each check may ask DNS for so long */
    const char *authserv_id;     /* NULL or "": hostname */
    const char *trusted_sealers; /* "domain, domain" */
    struct dmarc_counter *dmarc_counter;
    struct filters *filters;
    struct smtp_refusals *refusals; /* of all roles */

    /* These two apply to submitted mail. Both are NULL if that mail is not filtered. */
    struct filters *submission_filters;
    struct spool_place *submission_spool; /* A share of `spool`, so that users cannot fill all of it. */

    /* Mail that leaves. */
    bool relay_accept; /* false: addresses elsewhere are refused */
    struct submit_config submit;
    const char *priority_users; /* "user@domain, @domain": who may raise MT-PRIORITY; NULL: nobody */
    bool sent_copy;             /* a submitted message is also stored in its sender's \Sent folder */
};
