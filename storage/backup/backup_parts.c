/* A file of an encrypted backup, as a series of objects (backup_objects.h). */
#include <stdio.h>

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_set.h"

#define NUMBER_AT (BACKUP_RUN_DIGITS + 7) /* In a file's name, behind the run and the shard. */
#define NUMBER_DIGITS 6

uint32_t backup_parts_number(struct backup_objects *o)
{
    return __atomic_add_fetch(&o->named, 1, __ATOMIC_RELAXED);
}

void backup_parts_name(const struct backup_objects *o, uint32_t number, struct backup_entry *io_file)
{
    snprintf(io_file->name, sizeof(io_file->name), "%s-%05u-%06u.%s", o->run, (uint16_t)io_file->shard.v, number,
             backup_kind_name(io_file->kind));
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

const char *backup_parts_stored_stem(const struct backup_entry *file, char out[BACKUP_OBJECT_NAME_BYTES])
{
    if (file->bundle == 0) {
        return backup_parts_stem(file, out);
    }
    snprintf(out, BACKUP_OBJECT_NAME_BYTES, BACKUP_DATA "%.*s/logs/bundle-%.*s.%u", BACKUP_RUN_DIGITS, file->name,
             NUMBER_DIGITS, file->name + NUMBER_AT, file->bundle);
    return out;
}

uint64_t backup_parts_bytes(const struct backup_objects *o, const struct backup_entry *file)
{
    const uint64_t before_last = (file->bytes - 1) / o->object_bytes;
    return before_last * encryption_bytes(o->object_bytes) +
           encryption_bytes(file->bytes - before_last * o->object_bytes);
}

void backup_parts_init_reading(struct backup_parts *p, const struct backup_objects *o, const struct backup_entry *file,
                               struct buf *why)
{
    *p = (struct backup_parts){.objects = backup_objects_of_chain(o, file->chain_s), .file = file, .why = why};
    (void)backup_parts_stem(file, p->stem);
    buf_init(&p->object, encryption_bytes(o->object_bytes));
}

void backup_parts_init_writing(struct backup_parts *p, const struct backup_objects *o, struct backup_entry *file,
                               struct buf *why)
{
    backup_parts_init_reading(p, o, file, why);
    p->objects.bundle = o->bundle;
    p->written = file;
}

void backup_parts_fini(struct backup_parts *p)
{
    encryption_free(&p->encryption);
    digest_free(&p->digest);
    buf_fini(&p->object);
}

static void part_name_set(struct backup_parts *p)
{
    snprintf(p->name, sizeof(p->name), "%s.%llu", p->stem, (unsigned long long)(p->offset / p->objects.object_bytes));
}

static enum err part_digest_add(struct backup_parts *p, struct slice bytes)
{
    if (p->digest == NULL) {
        TRY(digest_new(&p->digest));
    }
    digest_add(p->digest, bytes);
    return OK;
}

/* --- bundles --- */

void backup_bundle_fini(struct backup_bundle *b)
{
    buf_fini(&b->content);
}

enum err backup_bundle_flush(const struct backup_objects *o, struct buf *why)
{
    struct backup_bundle *b = o->bundle;
    if (b->content.len == 0) {
        return OK;
    }
    TRY(backup_objects_store(o, b->name, buf_slice(&b->content), why));
    buf_reset(&b->content);
    b->stored++;
    return OK;
}

static enum err bundle_add(struct backup_parts *p)
{
    struct backup_bundle *b = p->objects.bundle;
    char stem[BACKUP_OBJECT_NAME_BYTES];
    b->content.limit_bytes = p->object.limit_bytes;
    if (b->content.len + p->object.len > b->content.limit_bytes) {
        TRY(backup_bundle_flush(&p->objects, p->why));
    }
    p->written->bundle = b->stored + 1;
    p->written->offset = (uint32_t)b->content.len;
    snprintf(b->name, sizeof(b->name), "%s.0", backup_parts_stored_stem(p->written, stem));
    return buf_append_slice(&b->content, buf_slice(&p->object));
}

/* --- writing --- */

static enum err part_end(struct backup_parts *p, bool is_whole_file)
{
    if (p->encryption == NULL) {
        return OK;
    }
    TRY(encryption_end(p->encryption));
    encryption_free(&p->encryption);
    if (is_whole_file && p->objects.bundle != NULL) {
        return bundle_add(p);
    }
    return backup_objects_store(&p->objects, p->name, buf_slice(&p->object), p->why);
}

enum err backup_parts_end(struct backup_parts *p)
{
    if (p->digest != NULL) {
        p->written->digest = digest_half(p->digest);
    }
    return part_end(p, p->offset <= p->objects.object_bytes);
}

/* A node knows the keys of the objects that it has written, so only the manifest can vouch for their content. */
enum err backup_parts_write(void *parts, struct slice bytes)
{
    struct backup_parts *p = parts;
    if (p->objects.key_source != NULL) {
        TRY(part_digest_add(p, bytes));
    }
    while (bytes.n > 0) {
        const size_t used = p->offset % p->objects.object_bytes;
        const struct slice piece = slice_sub(bytes, 0, p->objects.object_bytes - used);
        if (used == 0) {
            TRY(part_end(p, false));
            part_name_set(p);
            TRY(backup_objects_encrypt(&p->objects, p->name, &p->object, &p->encryption));
        }
        TRY(encryption_add(p->encryption, piece));
        p->offset += piece.n;
        bytes = slice_sub(bytes, piece.n, bytes.n);
    }
    return OK;
}

/* --- reading --- */

static enum err part_get(struct backup_parts *p)
{
    char stem[BACKUP_OBJECT_NAME_BYTES];
    char bundle[sizeof(p->name)];
    part_name_set(p);
    if (p->file->bundle == 0) {
        return backup_objects_get(&p->objects, p->name, &p->object, p->why);
    }
    snprintf(bundle, sizeof(bundle), "%s.0", backup_parts_stored_stem(p->file, stem));
    const struct bucket_range range = {
        .key = bundle, .offset = p->file->offset, .bytes = encryption_bytes(p->file->bytes)};
    return backup_objects_get_range(&p->objects, p->name, range, &p->object, p->why);
}

static enum err part_digest_check(struct backup_parts *p)
{
    if (u128_is_zero(&p->file->digest)) {
        return OK;
    }
    TRY(part_digest_add(p, buf_slice(&p->object)));
    const struct u128 found = digest_half(p->digest);
    if (p->offset + p->object.len == p->file->bytes && !u128_eq(&found, &p->file->digest)) {
        return backup_objects_explain(&p->objects, p->stem, ERR_HERE(ERR_CORRUPT),
                                      "does not have the SHA-256 that the manifest records", p->why);
    }
    return OK;
}

static enum err part_download(struct backup_parts *p)
{
    const enum err e = part_get(p);
    if (e == ERR_NOTFOUND) { /* which would mean the file's end */
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(e);
    if (p->object.len != u64_min(p->objects.object_bytes, p->file->bytes - p->offset)) {
        return backup_objects_explain(&p->objects, p->name, ERR_HERE(ERR_CORRUPT),
                                      "does not have the size that the manifest records", p->why);
    }
    return OK;
}

enum err backup_parts_read(void *parts, void *to, size_t n, size_t *out_n)
{
    struct backup_parts *p = parts;
    *out_n = 0;
    if (p->offset == p->file->bytes) {
        return OK;
    }
    if (p->object.len == 0) {
        TRY(part_download(p));
        TRY(part_digest_check(p));
    }
    *out_n = size_min(n, p->object.len);
    memcpy(to, p->object.base + p->object.off, *out_n);
    buf_consume(&p->object, *out_n);
    p->offset += *out_n;
    return OK;
}

enum err backup_parts_sample(const struct backup_objects *o, const struct backup_entry *file, uint64_t part,
                             struct buf *why)
{
    SCOPED(backup_parts_fini) struct backup_parts p = {.file = NULL};
    backup_parts_init_reading(&p, o, file, why);
    p.offset = part * o->object_bytes;
    return part_download(&p);
}
