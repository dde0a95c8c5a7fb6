#include "deploy/admin/backup/restore/archive_use.h"

#include "deploy/admin/verbs/archive/orders.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/schema/archive.pb-c.h"

#define KEEP_ORDER_ID 1 /* each answer has the key, so all callers can share one order */
#define CLAIM_MS 10000  /* for one try, and until the last one begins */
#define CLAIM_PAUSE_MS 250

static const struct shard_id directory = {0};

enum err archive_use_keep(struct verb *v, uint64_t *out_ms)
{
    Pb__ReadArchiveOrder order = PB__READ_ARCHIVE_ORDER__INIT;
    const Pb__ReadArchiveOrderResult *reply = NULL;
    order.id = KEEP_ORDER_ID;
    TRY(verb_call(v, directory, (struct account_id){0}, rpc_archive_order(&order, &reply)));
    *out_ms = reply->keep_ms;
    return OK;
}

enum err archive_use_has_packs(struct verb *v, bool *out)
{
    Pb__ReadArchiveStatusResult totals = PB__READ_ARCHIVE_STATUS_RESULT__INIT;
    const enum err e = verb_archive_totals(v, 0, &totals);
    if (e != ERR_UNSUPPORTED) {
        TRY(e);
    }
    *out = totals.packs > 0;
    return OK;
}

/* --- after a restore --- */

void archive_use_warn_age(struct verb *v, uint64_t state_ms, uint64_t keep_ms)
{
    if (u64_minus(clock_wall_ms(clock_system()), state_ms) > keep_ms) {
        verb_warn(v, "some archived attachments of the restored mail may be missing: the restored point in time is "
                     "older than archive.keep, the period for which the archive keeps the attachments of deleted mail. "
                     "You can ignore this warning if `backup rotate` still keeps the backup chain that you restored");
    }
}

void archive_use_say_unclaimed(struct verb *v)
{
    verb_say(v,
             "This cluster needs the same archive.url as the cluster that was backed up, and only reads the archive. "
             "If this cluster permanently replaces the old cluster, run `pillarbox ctl archive claim --force`.");
}

/* --- after a promotion --- */

/* ERR_AUTHZ, with a reason: the cluster does not own the buckets afterwards. */
static enum err order_give(struct verb *v, Pb__ReadArchiveOrder__Kind kind, const char **out_reason)
{
    Pb__ReadArchiveOrder order = PB__READ_ARCHIVE_ORDER__INIT;
    const Pb__ReadArchiveOrderResult *result;
    order.kind = kind;
    order.force = order.promoted = kind == PB__READ_ARCHIVE_ORDER__KIND__CLAIM;
    TRY(verb_archive_order(v, directory, order, CLAIM_MS, &result));
    *out_reason = result->reasons;
    if (!result->owner) {
        return ERR_AUTHZ;
    }
    return OK;
}

/* A node refuses until it has heard that the site serves. */
static enum err claim_retry(struct verb *v, const char **out_reason)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + CLAIM_MS;
    for (;; backend_pause(CLAIM_PAUSE_MS)) {
        const enum err e = order_give(v, PB__READ_ARCHIVE_ORDER__KIND__CLAIM, out_reason);
        if (e != ERR_AUTHZ || clock_mono_ms(clock_system()) >= until_ms) {
            return e;
        }
    }
}

static void unconfigured_warn(struct verb *v)
{
    bool has_packs;
    if (archive_use_has_packs(v, &has_packs) == OK && has_packs) {
        verb_warn(
            v,
            "the standby site has archived mail, but no archive.url, so the archived attachments cannot be read. Set "
            "the keys archive.* on its nodes to the same values as on the primary site, and run this command again");
    }
}

void archive_use_claim(struct verb *v, bool again)
{
    const char *reason = "";
    if (again && order_give(v, PB__READ_ARCHIVE_ORDER__KIND__OWNER, &reason) == OK) {
        return;
    }
    const enum err e = claim_retry(v, &reason);
    if (e == OK) {
        verb_say(
            v, "the site has claimed the archive, and deletes nothing in it until the time in archive.keep has passed");
    } else if (e == ERR_UNSUPPORTED) {
        unconfigured_warn(v);
    } else {
        reason = e == ERR_AUTHZ ? reason : err_text(e);
        verb_warn(v,
                  "the archive is not claimed by this cluster (%.*s). Until the claim succeeds, the cluster can read "
                  "the archive but not write to it. Run this command again when the archive's buckets are reachable",
                  (int)strcspn(reason, "\n"), reason);
    }
}
