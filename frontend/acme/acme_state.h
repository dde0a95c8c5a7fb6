/* ACME's state, and its clocks. All of it belongs to ACME's own loop, unless a comment says otherwise.
 * Times in ms are of the monotonic clock. */
#pragma once

#include "frontend/acme/acme_config.h"
#include "frontend/acme/acme_plan.h"
#include "frontend/acme/acme_parse.h"
#include "frontend/dns/lookup_cache.h"
#include "frontend/http/http_client.h"
#include "frontend/http/http_url.h"
#include "frontend/backend/lease.h"
#include "frontend/net/fiber_job.h"

#define ACME_CHALLENGES_CACHE_MS 250
#define ACME_ARENA_BYTES (8 * 1024 * 1024) /* for one piece of work */
#define ACME_WORKERS 32
#define ACME_SELF_CHECK_BYTES 48

/* What is kept in memory of a setting with certificates. */
struct acme_row {
    struct hmap_node node;
    uint64_t version;
    bool seen; /* in the latest list of names */
    struct acme_due due;
    uint64_t chains; /* acme_chains_hash */
    int64_t query_s; /* when the authority is asked about their renewal */
    char name[];
};

/* The settings of one kind, as far as they were read. */
struct acme_mirror {
    Pb__SettingKind kind;
    struct hmap rows;
    uint64_t version;     /* all changes up to this one are in it */
    uint64_t compared_ms; /* when its names were last compared with the directory's */
};

struct acme_worker {
    struct acme *acme;
    bool busy;
    Pb__SettingKind kind;
    char name[ACME_NAME_BYTES]; /* of the setting that it works on */
};

/* What the authority has told us. `account` is empty while that is not known. */
struct acme_urls {
    char new_nonce[HTTP_URL_BYTES], new_order[HTTP_URL_BYTES], account[HTTP_URL_BYTES];
    char renewal_info[HTTP_URL_BYTES]; /* empty: it has none */
};

struct acme {
    struct acme_config cfg;
    struct acme_plan plan;
    struct dns *dns;
    struct tls_client *tls_client;
    struct fiber_job job;
    uint64_t account_key;           /* a hash of the key to which urls.account belongs */
    uint64_t ready_ms;              /* atomic: from when on acme_ready says yes */
    struct lookup_cache challenges; /* for the listener's threads */

    struct acme_mirror hosts, domains;
    char hostname[ACME_NAME_BYTES]; /* in ASCII; empty when no authority would certify it */
    uint64_t announce_ms;           /* when the directory is told again that the host names are in use */
    uint64_t adopt_ms;              /* when the domains are listed again */
    char adopted[ACME_NAME_BYTES];  /* the last domain of a listing that is not finished */
    uint64_t log_again_ms;          /* before this, trouble with the directory is not logged again */

    struct lease lease;
    struct acme_worker workers[ACME_WORKERS];
    unsigned orders; /* under way */
    /* The registered domain of the last order, if that met a rate limit of unknown extent. Otherwise it is empty. */
    char limited_domain[ACME_NAME_BYTES];
    struct acme_urls urls;
    struct acme_renewal {
        char url[HTTP_URL_BYTES]; /* acme_urls.renewal_info */
        int64_t url_until_s, paused_until_s;
        uint32_t failures; /* in a row */
        bool busy;
    } renewal;
    struct acme_self_check {
        char token[ACME_SELF_CHECK_BYTES], answer[ACME_SELF_CHECK_BYTES];
        uint64_t until_ms;
    } self_check; /* a challenge of our own, with which we check that a name points to this cluster */
};

uint64_t acme_mono_ms(void);
/* The cluster's time, on which all frontends agree within a second. */
int64_t acme_wall_s(const struct acme *a);
/* Logs that the directory has failed, at most once a minute. OK and races with other frontends are not logged. */
void acme_log_storage_error(struct acme *a, const char *what, enum err e);
