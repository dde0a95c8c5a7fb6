/* Decides which keys and signatures a node gets while it runs a transfer (backup_transfer.h). */
#include "proto/base/scope.h"
#include "storage/backup/backup_codec.h"
#include "storage/backup/backup_transfer.h"

/* Whether the name is the stem, followed by dots and digits. */
static bool is_part_of(const char *name, const char *prefix, const char *stem)
{
    const size_t prefix_bytes = strlen(prefix);
    const size_t stem_bytes = strlen(stem);
    if (strncmp(name, prefix, prefix_bytes) != 0 || strncmp(name + prefix_bytes, stem, stem_bytes) != 0) {
        return false;
    }
    const char *ending = name + prefix_bytes + stem_bytes;
    return ending[0] == '.' && strspn(ending, ".0123456789") == strlen(ending) && strstr(ending, "..") == NULL;
}

static bool is_of_new_file(const struct transfer *t, const char *prefix, const char *name, struct backup_entry file)
{
    char stem[BACKUP_OBJECT_NAME_BYTES];
    backup_parts_name(&t->like->objects, t->job.number, &file);
    (void)backup_parts_stored_stem(&file, stem);
    if (file.bundle != 0) {
        *strrchr(stem, '.') = '\0'; /* All bundles of the job share the rest. */
    }
    return is_part_of(name, prefix, stem);
}

/* prefix: the chain's for a key of the bucket, and empty for the name of an object. */
static bool may_write(const struct transfer *t, const char *prefix, const char *name)
{
    if (t->job.kind == PB__TRANSFER_JOB__KIND__BASE) {
        return is_of_new_file(t, prefix, name, (struct backup_entry){.kind = BACKUP_FULL, .shard = {t->job.shard}});
    }
    for (size_t i = 0; i < t->job.n_ranges; i++) {
        const struct backup_entry log = {.kind = BACKUP_LOG, .shard = {t->job.ranges[i]->shard}};
        if (is_of_new_file(t, prefix, name, log)) {
            return true;
        }
    }
    return t->job.n_ranges > 0 &&
           is_of_new_file(t, prefix, name, (struct backup_entry){.kind = BACKUP_LOG, .bundle = 1});
}

/* The other files in a bundle have other keys, so the whole bundle may be downloaded. */
static bool may_read(const struct transfer *t, const char *name, bool is_bucket_key)
{
    for (size_t i = 0; t->job.load != NULL && i < t->job.load->n_files; i++) {
        char stem[BACKUP_OBJECT_NAME_BYTES];
        struct backup_entry f;
        if (backup_file_decode(t->job.load->files[i], t->like, &f) != OK || !backup_entry_is_stored(&f)) {
            continue;
        }
        const struct backup_objects chain = backup_objects_of_chain(&t->like->objects, f.chain_s);
        if (is_bucket_key ? is_part_of(name, chain.prefix, backup_parts_stored_stem(&f, stem))
                          : is_part_of(name, "", backup_parts_stem(&f, stem))) {
            return true;
        }
    }
    return false;
}

static enum err key_answer(const struct transfer *t, const Pb__TransferQuestion *q, struct buf *out)
{
    const struct keyring *keys = t->like->objects.keys;
    SCOPED(encryption_key_wipe) struct encryption_key key = {.head = {0}};
    if (q->kind == PB__TRANSFER_QUESTION__KIND__NEW_KEY && may_write(t, "", q->name)) {
        TRY(encryption_key_new(keys, q->name, &key));
    } else if (q->head.len == sizeof(key.head) && may_read(t, q->name, false)) {
        memcpy(key.head, q->head.data, sizeof(key.head));
        TRY(encryption_key_find(keys, q->name, &key));
    } else {
        return ERR_PERM;
    }
    return buf_append(out, &key, sizeof(key));
}

enum err transfer_answer(const struct transfer *t, const Pb__TransferQuestion *q, struct buf *out, struct buf *why)
{
    struct bucket *b = t->like->objects.bucket;
    const bool uploads = q->md5[0] != '\0';
    if (q->kind == PB__TRANSFER_QUESTION__KIND__NEW_KEY || q->kind == PB__TRANSFER_QUESTION__KIND__KEY) {
        return key_answer(t, q, out);
    }
    if (!may_write(t, t->like->objects.prefix, q->name) && (uploads || !may_read(t, q->name, true))) {
        return ERR_PERM;
    }
    const struct bucket_range range = {.key = q->name, .offset = q->offset, .bytes = uploads ? 0 : q->bytes};
    if (q->kind == PB__TRANSFER_QUESTION__KIND__SIGNATURE && b->sign != NULL) {
        return b->sign(b, &(struct bucket_signing){range, slice_str(q->md5), q->omits_class}, out);
    }
    if (q->kind != PB__TRANSFER_QUESTION__KIND__CONTENT || range.bytes == 0 ||
        range.bytes > TRANSFER_CONTENT_BYTES_MAX) {
        return ERR_INVAL;
    }
    return b->get_range(b, range, out, why);
}
