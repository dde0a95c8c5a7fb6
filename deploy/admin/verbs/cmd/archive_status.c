#include <inttypes.h>

#include "deploy/admin/verbs/archive/orders.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "deploy/config/local_time.h"

#define SAMPLES 20000
#define OWNER_WAIT_MS 5000

static const struct verb_param archive_status_params[] = {
    {"quick", PARAM_FLAG, PARAM_OPTION,
     "Do not contact the archive's buckets, and do not estimate what percentage of all mail consists of attachments."},
    {NULL},
};

static const struct verb_cell archive_status_fields[] = {
    {"configured", CELL_BOOL, "Whether the attachment archive is configured, that is, whether `archive.url` is set."},
    {"owner", CELL_BOOL,
     "Whether the archive's buckets contain this cluster's claim, which allows the cluster to write to them. Absent if "
     "`quick` was given."},
    {"problem", CELL_TEXT,
     "Reason why the cluster could not confirm that it has claimed the archive's buckets for writing.",
     .optional = true},
    {"recalled", CELL_BOOL,
     "Whether the whole archive has been recalled, so that all attachments are to be stored on the storage nodes "
     "instead of in the archive."},
    {"messages", CELL_NUMBER, "Number of messages that have archived attachments."},
    {"bytes", CELL_BYTES, "Total size of the archive objects (packs) that are still in use, counted for one bucket.",
     .title = "size"},
    {"packs", CELL_NUMBER,
     "Number of archive packs still in use. A pack is an object in the archive's bucket that contains attachments."},
    {"open", CELL_NUMBER,
     "Number of archive objects (packs) in use that have not yet been verified by reading them back from the bucket."},
    {"single", CELL_NUMBER, "Number of archive objects (packs) in use that have only one intact copy."},
    {"lost", CELL_NUMBER, "Number of archive objects (packs) in use that have no intact copy."},
    {"dead", CELL_NUMBER,
     "Number of archive objects (packs) that no message needs any more and that are waiting to be deleted."},
    {"dead_bytes", CELL_BYTES, "Total size of the archive objects (packs) that are waiting to be deleted.",
     .title = "dead size"},
    {"oldest_backup", CELL_TIME_MS,
     "Time of the oldest backup kept by `backup rotate`. Archive objects (packs) that became unused after this time "
     "are not deleted, because a backup may need them.",
     .optional = true},
    {"last_pass", CELL_TIME_MS,
     "Time at which the latest periodic search for attachments to archive began. Each shard runs its own search, and "
     "this is the earliest of their start times.",
     .optional = true},
    {"mail_bytes", CELL_BYTES, "Estimated uncompressed size of all mail. Absent if `quick` was given.",
     .title = "all mail"},
    {"attachment_bytes", CELL_BYTES,
     "Estimated size of the attachments that are archived, or that can be archived once they are old enough. Absent if "
     "`quick` was given.",
     .title = "attachments"},
    {"attachment_percent", CELL_NUMBER,
     "Estimated percentage of all mail, by size, that consists of archived or archivable attachments. Absent if "
     "`quick` was given."},
    {NULL},
};

struct status {
    Pb__ReadArchiveStatusResult totals;
    bool owner;
    const char *problem;
    bool recalled;
    bool backups_are_unknown;
    uint64_t oldest_backup_s; /* 0: there is none */
};

static enum err owner_read(struct verb *v, struct status *io)
{
    const Pb__ReadArchiveOrder order = verb_archive_order_of(PB__READ_ARCHIVE_ORDER__KIND__OWNER);
    const Pb__ReadArchiveOrderResult *r;
    const enum err e = verb_archive_order(v, (struct shard_id){0}, order, OWNER_WAIT_MS, &r);
    if (e == ERR_TIMEOUT) {
        io->problem = "the record of which cluster has claimed the archive could not be read in time, because an "
                      "archive bucket is slow or down";
    } else if (e == ERR_UNSUPPORTED) {
        io->problem = "archive.url is not set on the node that leads the directory shard (shard 0)";
    } else {
        TRY(e);
        struct slice reasons = slice_str(r->reasons);
        io->owner = r->owner;
        io->problem = arena_slice_str(&v->arena, piece_cut(&reasons, '\n'));
    }
    return OK;
}

static enum err settings_read(struct verb *v, struct status *io)
{
    Pb__Setting *s;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_ARCHIVE, "*", &s));
    io->recalled = s != NULL && s->archive != NULL && s->archive->recalled;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_BACKUP, "*", &s));
    if (s == NULL || s->backup == NULL) {
        return OK;
    }
    io->backups_are_unknown = !s->backup->has_places;
    for (size_t i = 0; i < s->backup->n_places; i++) {
        if (i == 0 || s->backup->places[i]->oldest_s < io->oldest_backup_s) {
            io->oldest_backup_s = s->backup->places[i]->oldest_s;
        }
    }
    return OK;
}

static void status_give(struct verb *v, const struct status *s)
{
    const Pb__ReadArchiveStatusResult *t = &s->totals;
    VERB_FIELDS(v, {"configured", .flag = t->configured});
    if (!verb_given(v, "quick")) {
        VERB_FIELDS(v, {"owner", .flag = s->owner}, {"problem", .text = s->problem});
    }
    VERB_FIELDS(v, {"recalled", .flag = s->recalled}, {"messages", .number = t->messages},
                {"bytes", .number = t->bytes}, {"packs", .number = t->packs}, {"open", .number = t->open},
                {"single", .number = t->single}, {"lost", .number = t->lost}, {"dead", .number = t->dead},
                {"dead_bytes", .number = t->dead_bytes},
                {"oldest_backup", .number = s->oldest_backup_s * 1000, .none = s->oldest_backup_s == 0},
                {"last_pass", .number = t->pass_began_ms, .none = t->pass_began_ms == 0});
    if (!verb_given(v, "quick")) {
        VERB_FIELDS(v, {"mail_bytes", .number = t->mail_bytes}, {"attachment_bytes", .number = t->attachment_bytes},
                    {"attachment_percent", .number = t->attachment_bytes * 100 / u64_max(t->mail_bytes, 1)});
    }
    verb_end(v);
}

static void copies_warn(struct verb *v, const Pb__ReadArchiveStatusResult *t)
{
    if (t->messages > 0 && !t->configured) {
        verb_warn(v, CODED("archive.no_url", "archived attachments cannot be read, since archive.url is not set"));
    }
    if (t->lost > 0) {
        verb_warn(
            v, CODED("archive.packs_lost",
                     "some packs have no intact copy in the archive (a pack is an object that contains attachments); "
                     "run `pillarbox ctl archive verify` to list those packs"));
    }
    if (t->single > 0) {
        verb_warn(
            v,
            CODED(
                "archive.single_copies",
                "some packs (objects that contain attachments) have only one copy in the archive. Backups do not "
                "contain those attachments, so losing the bucket would lose them. To create second copies, set "
                "archive.second_url, run `pillarbox ctl archive claim`, and then run `pillarbox ctl archive verify`"));
    }
}

static void backups_advise(struct verb *v, const struct status *s)
{
    char since[32];
    if (s->totals.dead > 0 && s->backups_are_unknown) {
        verb_advise(v, "Unused packs will not be deleted until `backup rotate` has run again.");
    } else if (s->totals.dead > 0 && s->oldest_backup_s != 0) {
        local_time_format((int64_t)s->oldest_backup_s, since);
        verb_advise(v,
                    "Packs that became unused after %s are kept because the backups of `backup rotate` may need them. "
                    "`pillarbox ctl backup locations` lists where those backups are stored.",
                    since);
    }
}

static enum err archive_status_run(struct verb *v)
{
    const bool is_full = !verb_given(v, "quick");
    struct status s = {.problem = ""};
    TRY(verb_archive_totals(v, (uint32_t)is_full * SAMPLES, &s.totals));
    TRY(settings_read(v, &s));
    if (is_full && s.totals.configured) {
        TRY(owner_read(v, &s));
    }
    status_give(v, &s);
    if (verb_form(v) != FORM_DATA) {
        copies_warn(v, &s.totals);
        backups_advise(v, &s);
    }
    return OK;
}

VERB(archive_status) = {
    .name = "archive status",
    .group = GROUP_RUNNING,
    .help = "show what is stored in the archive's buckets, and what percentage of all mail consists of attachments; "
            "this also works if the archive is turned off",
    .params = archive_status_params,
    .fields = archive_status_fields,
    .forms = FORMS_ALL,
    .run = archive_status_run,
    .route = "GET /v1/archive",
};
