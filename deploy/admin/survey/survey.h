/* Asks this node's own address, the seeds, the StatefulSet's pods and the members that have called, all at once, which
 * cluster they have. Connections stay open from one survey to the next. One thread at a time. */
#pragma once

#include "deploy/admin/survey/answers.h"
#include "deploy/config/node_keys.h"

#define SURVEY_CALLERS_MAX 16

struct rpc_client;
struct rpc_tls;
struct survey;

struct survey_callers {
    size_t n;
    char rpc[SURVEY_CALLERS_MAX][CLUSTER_ADDRESS_BYTES_MAX];
};

struct survey_request {
    bool pods;   /* ask Kubernetes for their number */
    bool own;    /* this node listens; otherwise its own answer is silence */
    bool by_ctl; /* ctl asks, not a node */
    struct u128 run;
    const struct survey_callers *callers; /* may be NULL */
    const bool *stopped;                  /* atomic; ends the wait for Kubernetes */
};

/* c and tls (may be NULL) outlive it. ERR_LIMIT with the reason: too many seeds, or an address is too long. */
MUST_CHECK enum err survey_open(const struct config *c, const struct rpc_tls *tls, struct survey **out,
                                struct buf *why);
void survey_close(struct survey *s);
/* The caller has set disk, cluster and node, and zeroed the rest. Blocks for a second at most, and as long as
 * Kubernetes takes. */
void survey_take(struct survey *s, const struct survey_request *r, struct join_survey *io);

/* Of the last survey, by the index of an answer: */
const char *survey_url(const struct survey *s, size_t i);
/* The address that the node which answered calls its own; empty for a member. */
const char *survey_answered_as(const struct survey *s, size_t i);
struct rpc_client *survey_client(const struct survey *s, size_t i);
/* Why the number of pods was not known. */
struct slice survey_pods_why(const struct survey *s);
