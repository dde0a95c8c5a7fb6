#include "storage/mailbox/script.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

_Static_assert(SCRIPT_PIECE_BYTES % SCRIPT_DATA_BYTES == 0, "a piece fills whole rows");

enum err script_name_check(const char *name)
{
    if (name[0] == '\0' || strlen(name) > SCRIPT_NAME_BYTES_MAX) {
        return ERR_INVAL;
    }
    return OK;
}

static void version_key(struct key *k, const struct store *s, struct account_id a, enum account_table table,
                        uint64_t version)
{
    key_account(k, s, a, table);
    key_u64(k, version);
}

/* --- rows of scripts --- */

static struct script script_head_decode(const uint8_t head[SCRIPT_HEAD_BYTES])
{
    return (struct script){.begun_ms = get_le64(head),
                           .program_bytes = get_le32(head + 8),
                           .text_bytes = get_le32(head + 12),
                           .filled_bytes = get_le32(head + 16)};
}

bool script_row_is_valid(struct slice value)
{
    struct slice name = slice_sub(value, SCRIPT_HEAD_BYTES, value.n);
    if (name.n == 0 || name.n > SCRIPT_NAME_BYTES_MAX || slice_find(name, 0) < name.n) {
        return false;
    }
    struct script script = script_head_decode(value.p);
    if (script.program_bytes > SCRIPT_PROGRAM_BYTES_MAX || script.text_bytes > SCRIPT_TEXT_BYTES_MAX) {
        return false;
    }
    if (script_is_draft(&script)) {
        return script.filled_bytes % SCRIPT_DATA_BYTES == 0;
    }
    return script.filled_bytes == script_bytes(&script);
}

static enum err script_decode(uint64_t version, struct slice value, struct arena *arena, struct script *out)
{
    if (version == 0 || !script_row_is_valid(value)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    char *name = arena_slice_str(arena, slice_sub(value, SCRIPT_HEAD_BYTES, value.n));
    TRY_ALLOC(name);
    *out = script_head_decode(value.p);
    out->version = version;
    out->name = name;
    return OK;
}

enum err scripts_load(const struct store *s, struct account_id a, struct arena *arena, struct scripts *out)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(script_active_get(s, a, &out->active));
    key_account(&prefix, s, a, ACCOUNT_SCRIPTS);
    TRY(scan_open(&sc, s, &prefix));
    for (out->n = 0;; out->n++) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        if (rest.n != sizeof(uint64_t) || out->n == SCRIPTS_MAX + SCRIPT_DRAFTS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(script_decode(get_be64(rest.p), value, arena, &out->list[out->n]));
    }
}

enum err scripts_find(const struct scripts *all, const char *name, const struct script **out)
{
    for (size_t i = 0; i < all->n; i++) {
        if (!script_is_draft(&all->list[i]) && strcmp(all->list[i].name, name) == 0) {
            *out = &all->list[i];
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err script_get(const struct store *s, struct account_id a, uint64_t version, struct arena *arena,
                    struct script *out)
{
    struct key k;
    struct slice value;
    version_key(&k, s, a, ACCOUNT_SCRIPTS, version);
    TRY(store_get(s, &k, &value));
    return script_decode(version, value, arena, out);
}

enum err script_put(const struct store *s, struct account_id a, const struct script *script)
{
    struct key k;
    uint8_t row[SCRIPT_HEAD_BYTES + SCRIPT_NAME_BYTES_MAX];
    struct slice name = slice_str(script->name);
    ASSERT(name.n > 0 && name.n <= SCRIPT_NAME_BYTES_MAX);
    put_le64(row, script->begun_ms);
    put_le32(row + 8, script->program_bytes);
    put_le32(row + 12, script->text_bytes);
    put_le32(row + 16, script->filled_bytes);
    memcpy(row + SCRIPT_HEAD_BYTES, name.p, name.n);
    version_key(&k, s, a, ACCOUNT_SCRIPTS, script->version);
    return store_put_row(s, &k, row, SCRIPT_HEAD_BYTES + name.n);
}

enum err script_del(const struct store *s, struct account_id a, uint64_t version)
{
    struct key k;
    version_key(&k, s, a, ACCOUNT_SCRIPTS, version);
    TRY(store_del_must(s, &k));
    version_key(&k, s, a, ACCOUNT_SCRIPT_DATA, version);
    return store_del_long(s, &k);
}

Pb__ScriptInfo script_describe(const struct script *script, uint64_t active)
{
    Pb__ScriptInfo info = PB__SCRIPT_INFO__INIT;
    info.name = script->name;
    info.version = script->version;
    info.text_bytes = script->text_bytes;
    info.program_bytes = script->program_bytes;
    info.active = script->version == active;
    return info;
}

/* --- contents --- */

static void content_key(struct key *k, const struct store *s, struct account_id a, uint64_t version, size_t offset)
{
    version_key(k, s, a, ACCOUNT_SCRIPT_DATA, version);
    key_u16(k, (uint16_t)(offset / SCRIPT_DATA_BYTES));
}

enum err script_append(const struct store *s, struct account_id a, struct script *script, struct slice piece)
{
    for (size_t at = 0; at < piece.n; at += SCRIPT_DATA_BYTES) {
        struct key k;
        content_key(&k, s, a, script->version, script->filled_bytes + at);
        TRY(store_put(s, &k, slice_sub(piece, at, at + SCRIPT_DATA_BYTES)));
    }
    script->filled_bytes += (uint32_t)piece.n;
    return script_put(s, a, script);
}

enum err script_content_read(const struct store *s, struct account_id a, uint64_t version, uint32_t from, uint32_t to,
                             struct buf *out)
{
    while (from < to) {
        struct key k;
        struct slice row;
        uint32_t start = from % SCRIPT_DATA_BYTES;
        uint32_t n = u32_min(to - from, SCRIPT_DATA_BYTES - start);
        content_key(&k, s, a, version, from);
        TRY(store_required(store_get(s, &k, &row)));
        if (row.n < start + n) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(buf_append(out, row.p + start, n));
        from += n;
    }
    return OK;
}

/* --- the active script --- */

enum err script_active_get(const struct store *s, struct account_id a, uint64_t *out_version)
{
    struct key k;
    uint8_t row[sizeof(uint64_t)] = {0};
    key_account(&k, s, a, ACCOUNT_SCRIPT_ON);
    TRY(store_optional(store_get_row(s, &k, row, sizeof(row))));
    *out_version = get_le64(row);
    return OK;
}

enum err script_active_put(const struct store *s, struct account_id a, uint64_t version)
{
    struct key k;
    uint8_t row[sizeof(uint64_t)];
    key_account(&k, s, a, ACCOUNT_SCRIPT_ON);
    if (version == 0) {
        return store_del_any(s, &k);
    }
    put_le64(row, version);
    return store_put_row(s, &k, row, sizeof(row));
}
