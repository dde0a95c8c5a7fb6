#include "deploy/admin/backup/verify/cold_backup.h"

#include <stdio.h>

#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"

#define SAMPLE_OBJECTS 1000
#define SAMPLE_CHAINS 2 /* This many of the oldest and of the newest chains are examined. */

struct cold_sample {
    const char *prefix;
    size_t listed;
    char key[BUCKET_KEY_BYTES];
    uint64_t bytes;
    const char *cold_class;
};

/* Prefers a cold class, and then the largest object, because listings do not show Intelligent-Tiering's archive. */
static enum err cold_sample_add(void *ctx, const struct bucket_item *item)
{
    struct cold_sample *s = ctx;
    const int colder = (item->cold_class != NULL) - (s->cold_class != NULL);
    if (colder > 0 || (colder == 0 && item->bytes > s->bytes)) {
        snprintf(s->key, sizeof(s->key), "%s%s", s->prefix, item->key);
        s->bytes = item->bytes;
        s->cold_class = item->cold_class;
    }
    if (++s->listed == SAMPLE_OBJECTS) {
        return ERR_LIMIT;
    }
    return OK;
}

void cold_backup_find(const struct place *p, uint64_t chain, struct cold_backup *io)
{
    if (p->kind != PLACE_BUCKET) {
        return;
    }
    const struct backup_objects objects = place_objects(p, chain);
    struct cold_sample s = {.prefix = objects.prefix};
    const struct bucket_listing listing = {.prefix = BACKUP_DATA, .visit = cold_sample_add, .ctx = &s};
    SCOPED_BUF(quiet, BACKUP_WHY_BYTES_MAX);
    const enum err e = backup_objects_list(&objects, &listing, &quiet);
    if ((e == OK || e == ERR_LIMIT) && s.bytes > 0 && bucket_probe_object(p->bucket, s.key, &quiet) == ERR_COLD) {
        io->chain = chain;
        snprintf(io->object, sizeof(io->object), "%s/%s (%s)", p->url, s.key,
                 s.cold_class != NULL ? s.cold_class : "InvalidObjectState");
    }
}

void cold_backup_find_newest(const struct place *p, const struct backup_chains *all, struct cold_backup *io)
{
    for (size_t i = 0; i < all->n && io->object[0] == '\0'; i++) {
        if (i < SAMPLE_CHAINS || i + SAMPLE_CHAINS >= all->n) {
            cold_backup_find(p, all->began_s[i], io);
        }
    }
}

bool cold_backup_is(const struct cold_backup *c, uint64_t chain)
{
    return c->object[0] != '\0' && c->chain == chain;
}

enum err cold_backup_report(struct verb *v, const struct cold_backup *c, uint64_t written_chain)
{
    if (c->object[0] != '\0') {
        verb_warn(v, "the backup object %s is in a storage class that cannot be read immediately",
                  verb_safe(&v->arena, c->object));
    }
    if (!cold_backup_is(c, written_chain)) {
        return OK;
    }
    return verb_fail(
        v, ERR_COLD, NULL,
        "the new mail is saved in the backup, but a restore from this backup would fail, because older objects of the "
        "backup have moved to a cold storage class. Remove the lifecycle rule that changes the storage class in the "
        "backup bucket, and take a new full backup, for example with `pillarbox ctl backup rotate URL --full-every 0`");
}
