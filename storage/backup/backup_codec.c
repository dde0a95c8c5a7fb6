#include "storage/backup/backup_codec.h"

#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "storage/mailbox/pb.h"

static void file_encode(const struct backup_entry *f, Pb__BackupFile *out)
{
    pb__backup_file__init(out);
    out->name = (char *)(uintptr_t)f->name;
    out->shard = f->shard.v;
    out->first = f->first;
    out->index = f->index;
    out->term = f->term;
    out->wall_ms = f->wall_ms;
    out->bytes = f->bytes;
    out->crc = f->crc;
    out->left_out = f->left_out;
    out->raw_bytes = f->raw_bytes;
    out->may_merge = f->may_merge;
    out->chain_s = f->chain_s;
    out->series = f->series;
    out->last_ms = f->last_ms;
    out->bundle = f->bundle;
    out->offset = f->offset;
    out->beside_log = f->beside_log;
    if (!u128_is_zero(&f->digest)) {
        out->digest = pb_bytes(slice_make(f->digest.b, sizeof(f->digest.b)));
    }
}

enum err backup_files_encode(const struct backup_entry *entries, size_t n, struct arena *arena, Pb__BackupFile ***out)
{
    Pb__BackupFile *files = arena_calloc(arena, n + 1, sizeof(*files));
    Pb__BackupFile **all = arena_calloc(arena, n + 1, sizeof(Pb__BackupFile *));
    TRY_ALLOC(files);
    TRY_ALLOC(all);
    for (size_t i = 0; i < n; i++) {
        file_encode(&entries[i], &files[i]);
        all[i] = &files[i];
    }
    *out = all;
    return OK;
}

static bool file_name_is_sound(struct slice name)
{
    uint8_t run[BACKUP_RUN_DIGITS / 2];
    struct slice rest = name;
    const struct slice digits = piece_cut(&rest, '-');
    return backup_name_is_valid(name) && digits.n == BACKUP_RUN_DIGITS && hex_decode(digits, run) && rest.n > 0;
}

static bool file_is_sound(const Pb__BackupFile *f, const struct backup_set *set)
{
    const bool is_log = f->first != 0;
    if (f->shard > set->shards || (f->digest.len != 0 && f->digest.len != sizeof(struct u128)) ||
        (is_log && (f->first < 2 || f->index < f->first - 1 || f->left_out != 0 || f->beside_log)) ||
        (f->bundle != 0 &&
         (!is_log || f->bytes > set->objects.object_bytes || strlen(f->name) < BACKUP_LOG_NAME_BYTES))) {
        return false;
    }
    if (f->name[0] == '\0') {
        return f->index < f->first && f->bytes == 0;
    }
    return file_name_is_sound(slice_str(f->name)) && f->bytes > 0;
}

enum err backup_file_decode(const Pb__BackupFile *f, const struct backup_set *set, struct backup_entry *out)
{
    if (!file_is_sound(f, set)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct backup_entry){.kind = f->first == 0 ? BACKUP_FULL : BACKUP_LOG,
                                 .shard = {f->shard},
                                 .first = f->first,
                                 .index = f->index,
                                 .term = f->term,
                                 .wall_ms = f->wall_ms,
                                 .bytes = f->bytes,
                                 .crc = f->crc,
                                 .left_out = f->left_out,
                                 .raw_bytes = f->raw_bytes,
                                 .may_merge = f->may_merge && f->first != 0,
                                 .beside_log = f->beside_log,
                                 .bundle = f->bundle,
                                 .offset = f->offset,
                                 .chain_s = f->chain_s,
                                 .series = f->series,
                                 .last_ms = f->last_ms};
    memcpy(out->name, f->name, strlen(f->name));
    if (f->digest.len > 0) {
        memcpy(out->digest.b, f->digest.data, f->digest.len);
    }
    return OK;
}
