#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/archive/orders.h"

static const struct verb_param archive_claim_params[] = {
    {"force", PARAM_FLAG, PARAM_OPTION,
     "Take over the archive's buckets even if another cluster has claimed them. This cluster will then delete archived "
     "attachments that the other cluster may still need."},
    {NULL},
};

/* The line is written first, since the order goes on if the command is interrupted. */
static enum err archive_claim_run(struct verb *v)
{
    static const char *const words[] = {"claim=requested", "claim=forced"};
    Pb__ReadArchiveOrder order = verb_archive_order_of(PB__READ_ARCHIVE_ORDER__KIND__CLAIM);
    const Pb__ReadArchiveOrderResult *r;
    order.force = verb_given(v, "force");
    TRY(verb_archive_require(v));
    TRY(verb_audit_access(v, "archive", words[order.force]));
    TRY(verb_archive_order(v, (struct shard_id){0}, order, 0, &r));
    TRY(verb_archive_report(v, r));
    verb_say(v, "this cluster has claimed the archive");
    return OK;
}

VERB(archive_claim) = {
    .name = "archive claim",
    .group = GROUP_RUNNING,
    .help = "claim the attachment archive by writing this cluster's id into the archive's buckets; until the archive "
            "is claimed, the cluster only reads from the buckets",
    .params = archive_claim_params,
    .errors = {VERB_ARCHIVE_OFF},
    .run = archive_claim_run,
};
