/* A file of an encrypted backup, as a series of objects (backup_objects.h). */
#include <stdio.h>

#include "proto/base/minmax.h"
#include "storage/backup/backup_set.h"

void backup_parts_name(struct backup_objects *o, struct backup_entry *io_file)
{
    snprintf(io_file->name, sizeof(io_file->name), "%s-%05u-%06u.%s", o->run, (uint16_t)io_file->shard.v,
             __atomic_add_fetch(&o->named, 1, __ATOMIC_RELAXED), backup_kind_name(io_file->kind));
}

/* One listing shows all logs of a run, without the many objects of its full backups. */
const char *backup_parts_stem(const struct backup_entry *file, char out[BACKUP_OBJECT_NAME_BYTES])
{
    char folder[16] = "logs";
    if (file->kind == BACKUP_FULL) {
        snprintf(folder, sizeof(folder), "%05u", file->shard.v);
    }
    snprintf(out, BACKUP_OBJECT_NAME_BYTES, BACKUP_DATA "%.*s/%s/%s", BACKUP_RUN_DIGITS, file->name, folder,
             file->name + BACKUP_RUN_DIGITS + 1);
    return out;
}

uint64_t backup_parts_bytes(const struct backup_objects *o, const struct backup_entry *file)
{
    const uint64_t before_last = (file->bytes - 1) / o->object_bytes;
    return before_last * encryption_bytes(o->object_bytes) +
           encryption_bytes(file->bytes - before_last * o->object_bytes);
}

void backup_parts_init(struct backup_parts *p, const struct backup_objects *o, const struct backup_entry *file,
                       struct buf *why)
{
    *p = (struct backup_parts){.objects = o, .bytes = file->bytes, .why = why};
    (void)backup_parts_stem(file, p->stem);
    buf_init(&p->object, encryption_bytes(o->object_bytes));
}

void backup_parts_fini(struct backup_parts *p)
{
    encryption_free(&p->encryption);
    buf_fini(&p->object);
}

static void part_name_set(struct backup_parts *p)
{
    snprintf(p->name, sizeof(p->name), "%s.%llu", p->stem, (unsigned long long)(p->offset / p->objects->object_bytes));
}

/* --- writing --- */

enum err backup_parts_end(struct backup_parts *p)
{
    if (p->encryption == NULL) {
        return OK;
    }
    TRY(encryption_end(p->encryption));
    encryption_free(&p->encryption);
    return backup_objects_store(p->objects, p->name, buf_slice(&p->object), p->why);
}

enum err backup_parts_write(void *parts, struct slice bytes)
{
    struct backup_parts *p = parts;
    while (bytes.n > 0) {
        const size_t used = p->offset % p->objects->object_bytes;
        const struct slice piece = slice_sub(bytes, 0, p->objects->object_bytes - used);
        if (used == 0) {
            TRY(backup_parts_end(p));
            part_name_set(p);
            TRY(encryption_new(p->objects->keys, p->name, &p->object, &p->encryption));
        }
        TRY(encryption_add(p->encryption, piece));
        p->offset += piece.n;
        bytes = slice_sub(bytes, piece.n, bytes.n);
    }
    return OK;
}

/* --- reading --- */

static enum err part_download(struct backup_parts *p)
{
    part_name_set(p);
    const enum err e = backup_objects_get(p->objects, p->name, &p->object, p->why);
    if (e == ERR_NOTFOUND) { /* which would mean the file's end */
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(e);
    if (p->object.len != u64_min(p->objects->object_bytes, p->bytes - p->offset)) {
        return backup_objects_explain(p->objects, p->name, ERR_HERE(ERR_CORRUPT),
                                      "does not have the size that the manifest records", p->why);
    }
    return OK;
}

enum err backup_parts_read(void *parts, void *to, size_t n, size_t *out_n)
{
    struct backup_parts *p = parts;
    *out_n = 0;
    if (p->offset == p->bytes) {
        return OK;
    }
    if (p->object.len == 0) {
        TRY(part_download(p));
    }
    *out_n = size_min(n, p->object.len);
    memcpy(to, p->object.base + p->object.off, *out_n);
    buf_consume(&p->object, *out_n);
    p->offset += *out_n;
    return OK;
}
