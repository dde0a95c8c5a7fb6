/* The RPC port of a node that serves no cluster. It answers surveys with what it is doing, and all other requests with
 * ERR_UNAVAILABLE, so that frontends and members go on to the next node. */
#pragma once

#include "deploy/admin/survey/survey.h"
#include "deploy/program/join/plan.h"

struct waiting;

/* What the data directory holds now. */
enum join_disk waiting_disk(const char *data_dir);

/* Listens on storage.listen, and answers from a copy of the plan and of the survey's first, cluster and node. */
MUST_CHECK enum err waiting_open(const struct config *c, const struct rpc_tls *tls, const struct join_plan *plan,
                                 const struct join_survey *last, struct waiting **out, struct buf *why);
void waiting_close(struct waiting *w);
/* Every answer after it has returned is from these. */
void waiting_update(struct waiting *w, const struct join_plan *plan, const struct join_survey *last);
/* The members that have asked since it was opened. */
void waiting_callers(struct waiting *w, struct survey_callers *out);
