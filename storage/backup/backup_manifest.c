/* The manifest as text. */
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/piece.h"
#include "storage/backup/backup_set.h"

#define VERSION_LINE "pillarbox-backup"

static enum err print_file(const struct backup_entry *f, struct buf *out)
{
    TRY(buf_printf(out, "file %s %s %u %llu %llu %llu %llu %llu %u", f->name, backup_kind_name(f->kind), f->shard.v,
                   (unsigned long long)f->first, (unsigned long long)f->index, (unsigned long long)f->term,
                   (unsigned long long)f->wall_ms, (unsigned long long)f->bytes, f->crc));
    if (f->left_out > 0) {
        TRY(buf_printf(out, " %llu", (unsigned long long)f->left_out));
    }
    return buf_append(out, "\n", 1);
}

static enum err print_branch(const struct backup_branch *b, struct buf *out)
{
    if (b->id == 0) {
        return OK;
    }
    return buf_printf(out, "branch %llu %llu %llu %llu %llu %llu %d\n", (unsigned long long)b->id,
                      (unsigned long long)b->run, (unsigned long long)b->token, (unsigned long long)b->parent,
                      (unsigned long long)b->parent_run, (unsigned long long)b->claim, b->adopts);
}

static int version_of(const struct backup_set *s)
{
    bool lacks = false;
    for (size_t i = 0; i < s->n; i++) {
        lacks = lacks || s->files[i].left_out > 0;
    }
    return BACKUP_MANIFEST_VERSION + s->unsure * BACKUP_MANIFEST_PLUS_UNSURE + lacks * BACKUP_MANIFEST_PLUS_LACKS +
           (s->branch.id != 0) * BACKUP_MANIFEST_PLUS_BRANCH + (s->lagging.n > 0) * BACKUP_MANIFEST_PLUS_LAGGING;
}

enum err backup_set_print(const struct backup_set *s, struct buf *out)
{
    char hex[33];
    u128_hex(&s->cluster, hex);
    buf_reset(out);
    TRY(buf_printf(out, "%s %d\ncluster %s\nshards %u\n", VERSION_LINE, version_of(s), hex, s->shards));
    TRY(print_branch(&s->branch, out));
    for (size_t i = 0; i < s->n; i++) {
        TRY(print_file(&s->files[i], out));
    }
    for (struct slice rest = buf_slice(&s->lacks); rest.n > 0;) {
        const struct slice line = piece_cut(&rest, '\n');
        TRY(buf_printf(out, "lacks %.*s\n", (int)line.n, (const char *)line.p));
    }
    for (size_t i = 0; i < s->lagging.n; i++) {
        TRY(buf_printf(out, "lagging %llu\n", (unsigned long long)s->lagging.at[i]));
    }
    struct slice text = buf_slice(out);
    return buf_printf(out, "end %zu %u\n", s->n, crc32c(0, text.p, text.n));
}

/* --- parsing --- */

struct parsing {
    const char *name;
    struct slice text;
    size_t at;
    unsigned line;
    struct buf *why;
};

static enum err damaged(const struct parsing *p, const char *what)
{
    return EXPLAIN(p->why, ERR_HERE(ERR_CORRUPT), "%s: line %u: %s", p->name, p->line, what);
}

/* The next line without its newline. False: there is none with a newline. */
static bool next_line(struct parsing *p, struct slice *out)
{
    struct slice rest = slice_sub(p->text, p->at, p->text.n);
    size_t n = slice_find(rest, '\n');
    p->line++;
    if (n == rest.n) {
        return false;
    }
    *out = slice_sub(rest, 0, n);
    p->at += n + 1;
    return true;
}

/* Takes the next word off a line, in which single spaces divide words. */
static bool number(struct slice *line, uint64_t max, uint64_t *out)
{
    return slice_u64(piece_cut(line, ' '), out) == OK && *out <= max;
}

static bool parse_name(struct slice w, char out[BACKUP_NAME_BYTES_MAX + 1])
{
    if (!backup_name_is_valid(w)) {
        return false;
    }
    memcpy(out, w.p, w.n);
    out[w.n] = '\0';
    return true;
}

static bool parse_kind(struct slice w, enum backup_kind *out)
{
    if (slice_eq_str(w, backup_kind_name(BACKUP_FULL))) {
        *out = BACKUP_FULL;
        return true;
    }
    *out = BACKUP_LOG;
    return slice_eq_str(w, backup_kind_name(BACKUP_LOG));
}

static bool parse_fields(struct slice line, uint32_t shards, struct backup_entry *f)
{
    uint64_t shard;
    uint64_t crc;
    if (!parse_name(piece_cut(&line, ' '), f->name) || !parse_kind(piece_cut(&line, ' '), &f->kind) ||
        !number(&line, shards, &shard) || !number(&line, UINT64_MAX, &f->first) ||
        !number(&line, UINT64_MAX, &f->index) || !number(&line, UINT64_MAX, &f->term) ||
        !number(&line, UINT64_MAX, &f->wall_ms) || !number(&line, UINT64_MAX, &f->bytes) ||
        !number(&line, UINT32_MAX, &crc) || (line.n > 0 && !number(&line, UINT64_MAX, &f->left_out)) || line.n != 0) {
        return false;
    }
    f->shard.v = (uint32_t)shard;
    f->crc = (uint32_t)crc;
    if (f->kind == BACKUP_FULL) {
        return f->first == 0;
    }
    return f->left_out == 0 && f->first >= 2 && f->index + 1 >= f->first;
}

static enum err parse_file(struct parsing *p, struct slice line, struct backup_set *s)
{
    struct backup_entry f;
    memset(&f, 0, sizeof(f));
    if (!parse_fields(line, s->shards, &f)) {
        return damaged(p, "malformed file line");
    }
    if (!backup_entry_continues(&f, backup_set_tip(s, f.shard))) {
        return damaged(p, "a log file does not continue where the previous file ends");
    }
    return backup_set_add(s, &f);
}

static enum err parse_lagging(struct parsing *p, struct slice line, struct backup_set *s)
{
    uint64_t shard;
    if (!number(&line, s->shards, &shard) || line.n != 0 ||
        (s->lagging.n > 0 && shard <= s->lagging.at[s->lagging.n - 1])) {
        return damaged(p, "malformed `lagging` line");
    }
    return backup_numbers_add(&s->lagging, shard);
}

static enum err parse_branch(struct parsing *p, struct backup_branch *b)
{
    struct slice line = {NULL, 0};
    uint64_t adopts;
    if (!next_line(p, &line) || !slice_eq_str(piece_cut(&line, ' '), "branch") || !number(&line, UINT64_MAX, &b->id) ||
        b->id == 0 || !number(&line, UINT64_MAX, &b->run) || !number(&line, UINT64_MAX, &b->token) ||
        !number(&line, UINT64_MAX, &b->parent) || !number(&line, UINT64_MAX, &b->parent_run) ||
        !number(&line, UINT64_MAX, &b->claim) || !number(&line, 1, &adopts) || line.n != 0) {
        return damaged(p, "a `branch` line is expected in the backup manifest");
    }
    b->adopts = adopts != 0;
    return OK;
}

static enum err parse_head(struct parsing *p, struct backup_set *s)
{
    struct slice line = {NULL, 0};
    uint64_t version;
    uint64_t shards;
    if (!next_line(p, &line) || !slice_eq_str(piece_cut(&line, ' '), VERSION_LINE) ||
        !number(&line, UINT32_MAX, &version)) {
        return damaged(p, "this is not a backup manifest");
    }
    if (version < BACKUP_MANIFEST_VERSION || version >= BACKUP_MANIFEST_VERSION + 2 * BACKUP_MANIFEST_PLUS_LAGGING) {
        (void)damaged(p, "written by another version of Pillarbox");
        return ERR_UNSUPPORTED;
    }
    if (!next_line(p, &line) || !slice_eq_str(piece_cut(&line, ' '), "cluster") ||
        u128_from_hex(line, &s->cluster) != OK) {
        return damaged(p, "the cluster's id is expected in the backup manifest");
    }
    if (!next_line(p, &line) || !slice_eq_str(piece_cut(&line, ' '), "shards") || !number(&line, SHARDS_MAX, &shards) ||
        shards == 0 || line.n != 0) {
        return damaged(p, "the number of shards is expected in the backup manifest");
    }
    s->shards = (uint32_t)shards;
    s->unsure = ((version - BACKUP_MANIFEST_VERSION) & BACKUP_MANIFEST_PLUS_UNSURE) != 0;
    if (((version - BACKUP_MANIFEST_VERSION) & BACKUP_MANIFEST_PLUS_BRANCH) != 0) {
        return parse_branch(p, &s->branch);
    }
    return OK;
}

static enum err parse_end(struct parsing *p, struct slice line, uint32_t crc, const struct backup_set *s)
{
    uint64_t n;
    uint64_t said;
    if (!number(&line, UINT64_MAX, &n) || !number(&line, UINT32_MAX, &said) || line.n != 0 || n != s->n ||
        said != crc) {
        return damaged(p, "the manifest is damaged: its checksum is wrong");
    }
    if (p->at != p->text.n) {
        return damaged(p, "unexpected data follows the end of the manifest");
    }
    return OK;
}

static enum err parse_lines(struct parsing *p, struct backup_set *s)
{
    TRY(parse_head(p, s));
    for (;;) {
        struct slice line;
        size_t at = p->at;
        if (!next_line(p, &line)) {
            return damaged(p, "the manifest is cut short");
        }
        struct slice kind = piece_cut(&line, ' ');
        if (slice_eq_str(kind, "end")) {
            return parse_end(p, line, crc32c(0, p->text.p, at), s);
        }
        if (slice_eq_str(kind, "lacks")) {
            const struct slice file = piece_cut(&line, ' ');
            TRY(backup_set_lack_add(s, file, line));
            continue;
        }
        if (slice_eq_str(kind, "lagging")) {
            TRY(parse_lagging(p, line, s));
            continue;
        }
        if (!slice_eq_str(kind, "file")) {
            return damaged(p, "a `file` line is expected in the backup manifest");
        }
        TRY(parse_file(p, line, s));
    }
}

enum err backup_set_parse(const char *name, struct slice text, struct backup_set *s, struct buf *why)
{
    struct parsing p = {.name = name, .text = text, .why = why};
    backup_set_init(s);
    enum err e = parse_lines(&p, s);
    if (e != OK) {
        backup_set_fini(s);
    }
    return e;
}
