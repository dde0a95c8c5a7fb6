#include "storage/backup/backup_verify.h"

#include "proto/base/explain.h"
#include "replication/offline/restore.h"
#include "storage/apply/context/entry.h"
#include "storage/apply/backup_entries.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_packs.h"
#include "storage/backup/backup_rows.h"

/* A file, as far as it has been read. */
struct verified {
    const struct backup_entry *file;
    const struct backup_pack_visitor *packs;
    uint64_t records;
    uint64_t broken;
    uint64_t index; /* of the last entry */
    uint64_t term;
};

static enum err check_entry(void *ctx, const struct repl_entry *entry)
{
    struct verified *v = ctx;
    struct entry_head head;
    struct slice op;
    if ((entry->head.index != v->index + 1 || entry->head.term < v->term) && !backup_entry_joins(entry, v->index)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    v->records++;
    v->index = entry->head.index;
    v->term = entry->head.term;
    if (entry->head.type == REPL_ENTRY_COMMAND && entry_decode(entry->head.data, &head, &op) != OK) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (v->packs != NULL) {
        return backup_packs_in_entry(entry, v->packs);
    }
    return OK;
}

static enum err rows_count(void *ctx, struct slice rows)
{
    struct verified *v = ctx;
    uint64_t n = 0;
    TRY(restore_rows_check(rows, &n));
    v->records += n;
    if (v->packs != NULL) {
        return backup_packs_in_rows(rows, v->packs);
    }
    return OK;
}

static enum err check_block(struct verified *v, struct slice block)
{
    if (v->file->kind == BACKUP_LOG) {
        return backup_entries_each(block, check_entry, v);
    }
    return backup_rows_sound(block, rows_count, v, &v->broken);
}

static bool end_agrees(const struct verified *v, const struct backup_end *end)
{
    bool log = v->file->kind == BACKUP_LOG;
    return v->records + v->broken == end->records && (!log || (v->index == end->index && v->term == end->term));
}

static enum err complain(const struct backup_source *s, struct buf *why, const char *what)
{
    return EXPLAIN(why, ERR_HERE(ERR_CORRUPT), "%s: in the block at byte %llu: %s", s->path,
                   (unsigned long long)backup_reader_block_at(s->reader), what);
}

static enum err check_all(struct backup_source *s, struct verified *v, struct buf *why)
{
    struct slice block;
    enum err e = backup_source_next(s, &block, why);
    while (e == OK) {
        if (check_block(v, block) != OK) {
            return complain(s, why, "the block contains neither valid rows nor valid log entries");
        }
        e = backup_source_next(s, &block, why);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (!end_agrees(v, backup_reader_end(s->reader))) {
        return complain(s, why, "the end record does not match the file's content");
    }
    return OK;
}

enum err backup_verify_file(const char *dir, const struct backup_set *set, const struct backup_entry *file,
                            struct backup_verified *io, struct buf *why)
{
    struct backup_source s;
    struct verified v = {.file = file, .packs = io->packs};
    if (!backup_entry_is_stored(file)) {
        return OK;
    }
    TRY(backup_source_open(dir, set, file, &s, why));
    if (file->kind == BACKUP_LOG) {
        v.index = file->first - 1;
        v.term = backup_reader_head(s.reader)->term_before;
    }
    enum err e = check_all(&s, &v, why);
    backup_source_close(&s);
    io->records += v.records + v.broken;
    io->broken += v.broken;
    return e;
}

enum err backup_verify_from(const char *dir, const struct backup_set *set, size_t first, struct backup_verified *io,
                            struct buf *why)
{
    for (size_t i = first; i < set->n; i++) {
        TRY(backup_verify_file(dir, set, &set->files[i], io, why));
    }
    return OK;
}
