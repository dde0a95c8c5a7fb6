#include "storage/backup/encrypted/inherited.h"

#include "proto/base/scope.h"
#include "storage/backup/encrypted/presence.h"

#define LISTED_OBJECTS_MAX 100000

enum err inherited_chain_check(const struct backup_set *set, uint64_t chain_s, struct buf *why)
{
    SCOPED(backup_set_fini) struct backup_set oldest = {.objects = backup_objects_of_chain(&set->objects, chain_s)};
    const struct backup_entry *sample = NULL;
    uint64_t objects = 0;
    for (size_t i = 0; i < set->n && objects < LISTED_OBJECTS_MAX; i++) {
        struct backup_entry file = set->files[i];
        if (file.chain_s != chain_s || !backup_entry_is_stored(&file)) {
            continue;
        }
        if (sample == NULL || (sample->kind != BACKUP_FULL && file.kind == BACKUP_FULL)) {
            /* A full backup is the better sample, because lifecycle rules often skip small objects. */
            sample = &set->files[i];
        }
        file.chain_s = 0;
        TRY(backup_set_add(&oldest, &file));
        objects += 1 + file.bytes / set->objects.object_bytes;
    }
    if (sample == NULL) {
        return OK;
    }
    TRY(presence_check(&(struct presence){.set = &oldest}, why));
    return backup_parts_sample(&set->objects, sample, 0, why);
}
