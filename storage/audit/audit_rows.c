#include "storage/audit/audit_rows.h"

#include "proto/base/scope.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/pb.h"

#define LISTS_BYTES 160   /* about what a line's keys take */
#define PUSHED_OUT_MAX 32 /* by one line: more than it takes to make room for the longest */
#define DROP_LINES_MAX 1000
#define LINE_ARENA_BYTES (256 * 1024)

bool audit_line_is_valid(const Pb__AuditLine *line)
{
    return line->audit != NULL && line->change != NULL && line->change->scope != NULL &&
           line->request.len == sizeof(struct u128) && line->number < AUDIT_CHANGES_MAX &&
           strlen(line->change->scope->domain) <= DIR_DOMAIN_BYTES_MAX &&
           pb__audit_line__get_packed_size(line) <= KV_CHUNK_BYTES;
}

enum err audit_line_unpack(struct slice value, struct arena *arena, Pb__AuditLine **out)
{
    ProtobufCMessage *line;
    TRY(pb_unpack_stored(&pb__audit_line__descriptor, value, arena, &line));
    if (!audit_line_is_valid((Pb__AuditLine *)(void *)line)) {
        return ERR_CORRUPT;
    }
    *out = (Pb__AuditLine *)(void *)line;
    return OK;
}

uint64_t audit_line_cost(size_t packed_bytes)
{
    return packed_bytes + LISTS_BYTES;
}

/* --- keys --- */

void audit_key(struct key *k, const struct store *s, enum audit_table table)
{
    key_shard(k, s, SHARD_AUDIT);
    key_u8(k, (uint8_t)table);
}

void audit_key_id(struct key *k, const Pb__AuditLine *line)
{
    key_u64(k, line->ms);
    key_bytes(k, line->request.data, line->request.len);
    key_u16(k, (uint16_t)line->number);
}

void audit_key_domain(struct key *k, const char *domain)
{
    key_bytes(k, domain, strlen(domain) + 1);
}

void audit_key_owner(struct key *k, uint64_t tenant, const char *domain)
{
    key_u64(k, tenant);
    if (tenant == 0) {
        audit_key_domain(k, domain);
    }
}

/* All rows that a line has to do with. */
struct line_keys {
    struct key line;
    struct key by_owner;
    struct key by_domain; /* empty: it has no domain */
    struct key size;
};

static void line_keys_make(const struct store *s, const Pb__AuditLine *line, struct line_keys *k)
{
    const Pb__AuditScope *scope = line->change->scope;
    audit_key(&k->line, s, AUDIT_LINES);
    audit_key_id(&k->line, line);
    audit_key(&k->size, s, AUDIT_SIZES);
    audit_key_owner(&k->size, scope->tenant, scope->domain);
    audit_key(&k->by_owner, s, AUDIT_BY_OWNER);
    audit_key_owner(&k->by_owner, scope->tenant, scope->domain);
    audit_key_id(&k->by_owner, line);
    k->by_domain.n = 0;
    if (scope->domain[0] != '\0') {
        audit_key(&k->by_domain, s, AUDIT_BY_DOMAIN);
        audit_key_domain(&k->by_domain, scope->domain);
        key_u64(&k->by_domain, scope->generation);
        audit_key_id(&k->by_domain, line);
    }
}

/* --- sizes --- */

static enum err owner_size_get(const struct store *s, const struct key *k, uint64_t *out_bytes)
{
    uint8_t row[8] = {0};
    TRY(store_optional(store_get_row(s, k, row, sizeof(row))));
    *out_bytes = get_le64(row);
    return OK;
}

static enum err owner_size_change(const struct store *s, const struct key *k, uint64_t plus, uint64_t minus)
{
    uint8_t row[8];
    uint64_t bytes;
    TRY(owner_size_get(s, k, &bytes));
    if (bytes + plus <= minus) {
        return store_del_any(s, k);
    }
    put_le64(row, bytes + plus - minus);
    return store_put_row(s, k, row, sizeof(row));
}

/* --- dropping --- */

enum err audit_rows_get(const struct store *s, struct slice id, struct slice *out_value)
{
    struct key k;
    if (id.n != AUDIT_ID_BYTES) {
        return ERR_CORRUPT;
    }
    audit_key(&k, s, AUDIT_LINES);
    key_bytes(&k, id.p, id.n);
    return store_required(store_get(s, &k, out_value));
}

/* The first id in a list. ERR_NOTFOUND. */
static enum err list_first(const struct store *s, const struct key *list, uint8_t out[AUDIT_ID_BYTES])
{
    struct slice id;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, list));
    TRY(scan_next(&sc, &id, &value));
    if (id.n != AUDIT_ID_BYTES) {
        return ERR_CORRUPT;
    }
    memcpy(out, id.p, id.n);
    return OK;
}

static enum err line_delete(const struct store *s, const uint8_t id[AUDIT_ID_BYTES])
{
    struct slice value;
    struct line_keys k;
    Pb__AuditLine *line;
    SCOPED_ARENA(arena, LINE_ARENA_BYTES);
    TRY(audit_rows_get(s, slice_make(id, AUDIT_ID_BYTES), &value));
    TRY(audit_line_unpack(value, &arena, &line));
    line_keys_make(s, line, &k);
    TRY(owner_size_change(s, &k.size, 0, audit_line_cost(value.n)));
    if (k.by_domain.n > 0) {
        TRY(store_del_must(s, &k.by_domain));
    }
    TRY(store_del_must(s, &k.by_owner));
    return store_del_must(s, &k.line);
}

enum err audit_rows_oldest_ms(const struct store *s, uint64_t *out_ms)
{
    struct key all;
    uint8_t id[AUDIT_ID_BYTES];
    audit_key(&all, s, AUDIT_LINES);
    TRY(list_first(s, &all, id));
    *out_ms = get_be64(id);
    return OK;
}

enum err audit_rows_drop(const struct store *s, uint64_t before_ms)
{
    struct key all;
    audit_key(&all, s, AUDIT_LINES);
    for (unsigned i = 0; i < DROP_LINES_MAX; i++) {
        uint8_t id[AUDIT_ID_BYTES];
        enum err e = list_first(s, &all, id);
        if (e != OK || get_be64(id) >= before_ms) {
            return store_optional(e);
        }
        TRY(line_delete(s, id));
    }
    return OK;
}

static enum err owner_shrink(const struct store *s, const struct line_keys *of, uint64_t keep_bytes)
{
    struct key list = of->by_owner;
    list.n -= AUDIT_ID_BYTES;
    for (unsigned i = 0; i < PUSHED_OUT_MAX && keep_bytes != 0; i++) {
        uint8_t id[AUDIT_ID_BYTES];
        uint64_t bytes;
        TRY(owner_size_get(s, &of->size, &bytes));
        if (bytes <= keep_bytes) {
            break;
        }
        TRY(store_required(list_first(s, &list, id)));
        TRY(line_delete(s, id));
    }
    return OK;
}

/* --- adding --- */

enum err audit_rows_add(const struct store *s, const Pb__AuditLine *line, uint64_t keep_bytes)
{
    struct line_keys k;
    struct slice there;
    uint8_t value[KV_CHUNK_BYTES];
    line_keys_make(s, line, &k);
    enum err e = store_get(s, &k.line, &there);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    const size_t bytes = pb__audit_line__pack(line, value);
    TRY(store_put(s, &k.line, slice_make(value, bytes)));
    TRY(store_put(s, &k.by_owner, slice_str("")));
    if (k.by_domain.n > 0) {
        TRY(store_put(s, &k.by_domain, slice_str("")));
    }
    TRY(owner_size_change(s, &k.size, audit_line_cost(bytes), 0));
    return owner_shrink(s, &k, keep_bytes);
}
