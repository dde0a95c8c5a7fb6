#include "deploy/admin/migration/freeze.h"

#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/mail/proxy.h"
#include "proto/schema/proxy.pb-c.h"

#define RENEW_MS 60000
#define DELIVERY_WAIT_MS 20000 /* logins wait for 30 s */

static uint64_t freeze_clock_ms(void)
{
    return clock_mono_ms(clock_system());
}

static const char *freeze_words(bool frozen)
{
    if (frozen) {
        return "held=yes";
    }
    return "held=no";
}

enum err freeze_begin(struct account_job *j, bool lasting, struct freeze *out)
{
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    const Pb__OpRemoteSetResult *frozen;
    op.action = PB__OP_REMOTE_SET__ACTION__FREEZE;
    op.lasting = lasting;
    j->freeze_id = rng_u64(rng_system()) | 1;
    verb_audit(j->verb, j->account->name, freeze_words(j->account->state.frozen),
               lasting ? "held=lasting" : "held=yes");
    TRY(job_fail(j, job_remote_set(j, op, &frozen), NULL, "the account cannot be held (frozen)"));
    /* Also a source without IMAP, POP3 and ManageSieve may have sessions, from before `source add --replace`. */
    const bool remote = frozen->remote != NULL && frozen->remote->remote;
    *out = (struct freeze){.job = j,
                           .begun_ms = freeze_clock_ms(),
                           .renewed_ms = freeze_clock_ms(),
                           .remote = remote,
                           .delivering = frozen->deliveries > 0,
                           .proxying = remote};
    return OK;
}

static enum err freeze_renewal_send(struct freeze *h)
{
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    const Pb__OpRemoteSetResult *frozen;
    op.action = PB__OP_REMOTE_SET__ACTION__RENEW;
    h->renewed_ms = freeze_clock_ms();
    TRY(job_fail(h->job, job_remote_set(h->job, op, &frozen), NULL,
                 "cannot renew the account's freeze, which blocks changes during the switch"));
    h->delivering = frozen->deliveries > 0;
    return OK;
}

enum err freeze_renew(struct freeze *h)
{
    if (freeze_clock_ms() < h->renewed_ms + RENEW_MS) {
        return OK;
    }
    return freeze_renewal_send(h);
}

/* Without an answer, or after a move of the account, the leases are waited out. */
static bool sessions_may_write(struct account_job *j)
{
    Pb__ReadProxyBusy req = PB__READ_PROXY_BUSY__INIT;
    const Pb__ReadProxyBusyResult *answer = NULL;
    req.accounts = &j->ref.id.v;
    req.n_accounts = 1;
    if (backend_query(j->verb->backend, j->ref.shard, rpc_proxy_busy(&req, &answer), &j->verb->arena) != OK) {
        return true;
    }
    return answer->n_busy + answer->n_elsewhere > 0;
}

enum err freeze_poll(struct freeze *h, bool *out_quiet)
{
    const uint64_t frozen_ms = freeze_clock_ms() - h->begun_ms;
    arena_reset(&h->job->verb->arena);
    h->proxying = h->proxying && frozen_ms < PROXY_LEASE_WAIT_MS && sessions_may_write(h->job);
    if (h->delivering) {
        TRY(freeze_renewal_send(h));
    }
    if (h->delivering && frozen_ms > DELIVERY_WAIT_MS) {
        job_problem(h->job, "a delivery to the source (the old server) has not ended (see `pillarbox ctl queue list`); "
                            "try again when it has left the queue");
        return ERR_LOCKED;
    }
    *out_quiet = !h->proxying && !h->delivering;
    return OK;
}

void freeze_release(struct account_job *j)
{
    Pb__OpRemoteSet op = PB__OP_REMOTE_SET__INIT;
    op.action = PB__OP_REMOTE_SET__ACTION__RELEASE;
    verb_audit(j->verb, j->account->name, "held=yes", "held=no");
    job_fail(j, job_remote_set(j, op, NULL), NULL,
             "cannot end the account's freeze, which blocks its logins and deliveries");
    j->freeze_id = 0;
}
