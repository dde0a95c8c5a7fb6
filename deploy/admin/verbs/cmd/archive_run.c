#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/archive/locations.h"
#include "deploy/admin/verbs/archive/orders.h"

static const struct verb_param archive_run_params[] = {
    {"address", PARAM_USER, PARAM_OPTIONAL_SUBJECT, "Archive only this user's mail."},
    {"forget_backups", PARAM_FLAG, PARAM_OPTION,
     "Before archiving, unregister the folder or bucket that `backup rotate` writes to, so that the archive no longer "
     "keeps attachments for the backups there. Those backups may then lack attachments. If several backup locations "
     "are registered, use `backup forget` instead."},
    {NULL},
};

static enum err archive_run_run(struct verb *v)
{
    Pb__ReadArchiveOrder order = verb_archive_order_of(PB__READ_ARCHIVE_ORDER__KIND__RUN);
    Pb__ReadArchiveOrderResult r;
    struct verb_archive_shards shards;
    TRY(verb_archive_shards(v, verb_text(v, "address"), &order, &shards));
    TRY(verb_archive_require(v));
    if (verb_given(v, "forget_backups")) {
        TRY(verb_location_forget_only(v));
    }
    TRY(verb_audit_access(v, verb_text_or(v, "address", "archive"), "run=started"));
    TRY(verb_archive_orders_run(v, shards, order, &r));
    verb_say(v, "messages: %" PRIu64 ", packs uploaded: %" PRIu64 ", packs deleted: %" PRIu64 ", failures: %" PRIu64,
             r.messages, r.packs, r.deleted, r.failures);
    return verb_archive_report(v, &r);
}

VERB(archive_run) = {
    .name = "archive run",
    .group = GROUP_RUNNING,
    .help = "archive all old attachments now, and delete the archive objects (packs) that are due for deletion; the "
            "command waits until the period archive.settle has passed, and the nodes continue if the command is "
            "interrupted",
    .params = archive_run_params,
    .missing = VERB_NO_USER,
    .errors = {VERB_ARCHIVE_OFF},
    .run = archive_run_run,
};
