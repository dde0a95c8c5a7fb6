/* The freeze of an account: while it lasts, neither the source nor the cluster serves it. These functions report their
 * failures as the job's problems. */
#pragma once

#include "deploy/admin/migration/job/job.h"

struct freeze {
    struct account_job *job;
    uint64_t begun_ms; /* monotonic, from the shard's answer on */
    uint64_t renewed_ms;
    bool remote;     /* the account was so when the freeze began */
    bool delivering; /* a delivery to the source may be on its way */
    bool proxying;   /* a session may still write there */
};

/* Takes the place of another freeze, but of a lasting one only if it is lasting itself. Otherwise it ends by itself
 * after five minutes without a renewal. */
MUST_CHECK enum err freeze_begin(struct account_job *j, bool lasting, struct freeze *out);
/* Asks once whether all sessions and deliveries at the source have ended. It fails when they take too long. */
MUST_CHECK enum err freeze_poll(struct freeze *h, bool *out_quiet);
/* Costs nothing if it was renewed lately. */
MUST_CHECK enum err freeze_renew(struct freeze *h);
/* Ends the job's freeze, or any if the job has none. The account is what it was before. */
void freeze_release(struct account_job *j);

#define FREEZE_POLL_MS 100
