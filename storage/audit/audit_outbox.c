#include "storage/audit/audit_outbox.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define POSITIONS_PER_MS 1024

uint64_t audit_outbox_position(uint64_t ms)
{
    return ms * POSITIONS_PER_MS;
}

static void outbox_key(struct key *k, const struct store *s, uint64_t position)
{
    audit_key(k, s, AUDIT_OUTBOX);
    key_u64(k, position);
}

static enum err outbox_open(struct scan *sc, const struct store *s)
{
    struct key prefix;
    audit_key(&prefix, s, AUDIT_OUTBOX);
    return scan_open(sc, s, &prefix);
}

static enum err position_decode(struct slice rest, uint64_t *out)
{
    if (rest.n != sizeof(*out)) {
        return ERR_CORRUPT;
    }
    *out = get_be64(rest.p);
    return OK;
}

static enum err outbox_last(const struct store *s, uint64_t *out_position)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(outbox_open(&sc, s));
    TRY(scan_prev(&sc, &rest, &value));
    return position_decode(rest, out_position);
}

enum err audit_outbox_add(const struct store *s, const Pb__AuditLine *line, uint64_t entry_ms)
{
    struct key k;
    uint8_t value[KV_CHUNK_BYTES];
    uint64_t last = 0;
    TRY(store_optional(outbox_last(s, &last)));
    outbox_key(&k, s, u64_max(last + 1, audit_outbox_position(entry_ms)));
    return store_put(s, &k, slice_make(value, pb__audit_line__pack(line, value)));
}

enum err audit_outbox_next(const struct store *s, uint64_t from, uint64_t *out_position, struct slice *out_value)
{
    struct key k;
    struct slice rest;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(outbox_open(&sc, s));
    outbox_key(&k, s, from);
    TRY(scan_seek(&sc, &k, &rest, out_value));
    return position_decode(rest, out_position);
}

enum err audit_outbox_drop(const struct store *s, uint64_t before)
{
    for (unsigned i = 0; i < AUDIT_ADD_LINES_MAX; i++) {
        struct key k;
        struct slice value;
        uint64_t position;
        enum err e = audit_outbox_next(s, 0, &position, &value);
        if (e != OK || position >= before) {
            return store_optional(e);
        }
        outbox_key(&k, s, position);
        TRY(store_del_must(s, &k));
    }
    return OK;
}
