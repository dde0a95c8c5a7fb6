/* The state of a router, for the files of this folder. */
#pragma once

#include "frontend/dns/lookup_cache.h"
#include "frontend/route/route_rule.h"
#include "frontend/route/router.h"

/* How long it is remembered that DNS or the directory has failed. */
#define ROUTER_FAILURE_TTL_MS 1000

struct router {
    struct router_config cfg;
    struct arena arena;
    struct route_rule default_transport;
    struct dns *dns;
    struct dns *smarthost_dns; /* may be the same */
    struct tls_client *tls;
    struct report_counter *counter;

    struct lookup_cache table;      /* the one struct route_table */
    struct lookup_cache mx_sets;    /* struct route_mx by domain */
    struct lookup_cache mx_servers; /* struct route_servers by domain */
    struct lookup_cache smarthosts; /* struct route_servers by a rule's smarthosts_id */
    struct lookup_cache policies;   /* fetched MTA-STS policies by domain and id */

    uint64_t shuffle_seed; /* atomic */
    bool stopped;          /* atomic */
};
