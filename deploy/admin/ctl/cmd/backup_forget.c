#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/verbs/archive/locations.h"

#define USE_AN_ID "use an id from `pillarbox ctl backup locations`"

static const struct verb_param backup_forget_params[] = {
    {"location", PARAM_TEXT, PARAM_ARG,
     "Backup location to forget: a folder, a bucket URL, or an ID from `backup locations`."},
    {NULL},
};

/* A folder that was created again has two entries with one path. Only the operator knows which one is obsolete. */
static enum err backup_forget_run(struct verb *v)
{
    const char *text = verb_text(v, "location");
    struct verb_locations all;
    struct verb_location wanted;
    char id[LOCATION_ID_BYTES];
    uint64_t hash = 0;
    size_t matches = 0;
    TRY(verb_location_of(v, text, &wanted));
    TRY(verb_locations_read(v, &all));
    for (const struct verb_location *l = all.at; l < all.at + all.n && text[0] != '\0'; l++) {
        if (l->hash == wanted.hash || strcmp(verb_location_id(l->hash, id), text) == 0 ||
            (l->where != NULL && strcmp(l->where, wanted.where) == 0)) {
            hash = l->hash;
            matches++;
        }
    }
    if (matches == 0) {
        return verb_fail(v, ERR_NOTFOUND, "location", "%s matches no registered backup location; " USE_AN_ID, text);
    }
    if (matches > 1) {
        return verb_fail(v, ERR_EXISTS, "location", "%s matches several registered backup locations; " USE_AN_ID, text);
    }
    TRY(verb_location_forget(v, hash));
    verb_say(v, "%s is forgotten. Backups that remain there may lose their archived attachments.", text);
    return OK;
}

CTL_CMD(backup_forget) = {
    .name = "backup forget",
    .group = GROUP_RUNNING,
    .help = "forget one location of `backup rotate`, so that the archive stops keeping attachments that only the "
            "backups in that location need",
    .params = backup_forget_params,
    .run = backup_forget_run,
};
