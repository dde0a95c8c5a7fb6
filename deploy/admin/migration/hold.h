/* The hold of an account: while it lasts, neither the source nor the cluster serves it. These functions report their
 * failures as the job's problems. */
#pragma once

#include "deploy/admin/migration/job/job.h"

struct hold {
    struct account_job *job;
    uint64_t begun_ms; /* monotonic, from the shard's answer on */
    uint64_t renewed_ms;
    bool remote;     /* the account was so when the hold began */
    bool delivering; /* a delivery to the source may be on its way */
    bool proxying;   /* a session may still write there */
};

/* Takes the place of another hold, but of a lasting one only if it is lasting itself. Otherwise it ends by itself after
 * five minutes without a renewal. */
MUST_CHECK enum err hold_begin(struct account_job *j, bool lasting, struct hold *out);
/* Asks once whether all sessions and deliveries at the source have ended. It fails when they take too long. */
MUST_CHECK enum err hold_poll(struct hold *h, bool *out_quiet);
/* Costs nothing if it was renewed lately. */
MUST_CHECK enum err hold_renew(struct hold *h);
/* Ends the job's hold, or any if the job has none. The account is what it was before. */
void hold_release(struct account_job *j);

#define HOLD_POLL_MS 100
