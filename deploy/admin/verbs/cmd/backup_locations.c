#include "deploy/admin/verbs/archive/locations.h"

static const struct verb_cell backup_locations_rows[] = {
    {"id", CELL_TEXT, "Id of the backup location, for use with `backup forget`."},
    {"location", CELL_TEXT,
     "Folder or bucket URL of the backup location. Null if the cluster has recorded only a hash of the folder or URL."},
    {"last_run", CELL_TIME, "Time at which `backup rotate` last ran for this location, accurate to one hour.",
     .before = "\tlast_run="},
    {"oldest_backup", CELL_TIME,
     "Time of the oldest backup in this backup location. Archived attachments that became unused after this time are "
     "not deleted, because a backup may need them.",
     .before = "\toldest_backup="},
    {NULL},
};

static enum err backup_locations_run(struct verb *v)
{
    struct verb_locations all;
    TRY(verb_locations_read(v, &all));
    for (const struct verb_location *l = all.at; l < all.at + all.n; l++) {
        char id[LOCATION_ID_BYTES];
        const char *unnamed = NULL;
        if (l->hash == LOCATION_OTHERS) {
            unnamed = "(all further locations)";
        } else if (l->where == NULL) {
            unnamed = "(unnamed until its next run)";
        }
        VERB_ROW(v, {"id", .text = verb_location_id(l->hash, id)}, {"location", .text = l->where, .shown = unnamed},
                 {"last_run", .seconds = (int64_t)l->run_s, .none = l->run_s == 0},
                 {"oldest_backup", .seconds = (int64_t)l->oldest_s, .none = l->oldest_s == 0});
    }
    return OK;
}

VERB(backup_locations) = {
    .name = "backup locations",
    .group = GROUP_RUNNING,
    .help = "list the folders and buckets that `backup rotate` has registered",
    .rows = backup_locations_rows,
    .forms = FORMS_ALL,
    .run = backup_locations_run,
};
