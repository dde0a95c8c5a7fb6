#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/archive/orders.h"

static const struct verb_param archive_claim_params[] = {
    {"force", PARAM_FLAG, PARAM_OPTION,
     "replace another cluster's claim; this cluster will then delete packs that the other one may need"},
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
    .help = "write this cluster's id into the archive's buckets; until then it only reads them",
    .params = archive_claim_params,
    .errors = {VERB_ARCHIVE_OFF},
    .run = archive_claim_run,
};
