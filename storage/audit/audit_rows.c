#include "storage/audit/audit_rows.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/pb.h"

#define LISTS_BYTES 160   /* about what a line's keys take */
#define PUSHED_OUT_MAX 32 /* by one line: more than it takes to make room for the longest */
#define USER_DIVISOR 16   /* one user's lines get this part of the size, and room for the longest at least */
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
        return ERR_HERE(ERR_CORRUPT);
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

static void audit_key_id(struct key *k, const Pb__AuditLine *line)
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

static void sum_keys_make(const struct store *s, const Pb__AuditLine *line, uint64_t user, struct audit_sum_keys *k)
{
    const Pb__AuditScope *scope = line->change->scope;
    audit_key(&k->listed, s, user == 0 ? AUDIT_BY_OWNER : AUDIT_BY_USER);
    audit_key(&k->size, s, user == 0 ? AUDIT_SIZES : AUDIT_USER_SIZES);
    audit_key_owner(&k->listed, scope->tenant, scope->domain);
    audit_key_owner(&k->size, scope->tenant, scope->domain);
    if (user != 0) {
        key_u64(&k->listed, user);
        key_u64(&k->size, user);
    }
    audit_key_id(&k->listed, line);
}

void audit_line_keys_make(const struct store *s, const Pb__AuditLine *line, struct audit_line_keys *out)
{
    const Pb__AuditScope *scope = line->change->scope;
    audit_key(&out->line, s, AUDIT_LINES);
    audit_key_id(&out->line, line);
    out->n_sums = 0;
    sum_keys_make(s, line, 0, &out->sums[out->n_sums++]);
    if (line->audit->user != 0) {
        sum_keys_make(s, line, line->audit->user, &out->sums[out->n_sums++]);
    }
    out->by_domain.n = 0;
    if (scope->domain[0] != '\0') {
        audit_key(&out->by_domain, s, AUDIT_BY_DOMAIN);
        audit_key_domain(&out->by_domain, scope->domain);
        key_u64(&out->by_domain, scope->generation);
        audit_key_id(&out->by_domain, line);
    }
}

/* --- sizes --- */

static enum err sum_size_get(const struct store *s, const struct key *k, uint64_t *out_bytes)
{
    uint8_t row[8] = {0};
    TRY(store_optional(store_get_row(s, k, row, sizeof(row))));
    *out_bytes = get_le64(row);
    return OK;
}

static enum err sum_size_change(const struct store *s, const struct key *k, uint64_t plus, uint64_t minus)
{
    uint8_t row[8];
    uint64_t bytes;
    TRY(sum_size_get(s, k, &bytes));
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
        return ERR_HERE(ERR_CORRUPT);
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
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out, id.p, id.n);
    return OK;
}

static enum err line_delete(const struct store *s, const uint8_t id[AUDIT_ID_BYTES])
{
    struct slice value;
    struct audit_line_keys k;
    Pb__AuditLine *line;
    SCOPED_ARENA(arena, LINE_ARENA_BYTES);
    TRY(audit_rows_get(s, slice_make(id, AUDIT_ID_BYTES), &value));
    TRY(audit_line_unpack(value, &arena, &line));
    audit_line_keys_make(s, line, &k);
    for (size_t i = 0; i < k.n_sums; i++) {
        TRY(sum_size_change(s, &k.sums[i].size, 0, audit_line_cost(value.n)));
        TRY(store_del_must(s, &k.sums[i].listed));
    }
    if (k.by_domain.n > 0) {
        TRY(store_del_must(s, &k.by_domain));
    }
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

static enum err sum_shrink(const struct store *s, const struct audit_sum_keys *of, uint64_t keep_bytes)
{
    struct key list = of->listed;
    list.n -= AUDIT_ID_BYTES;
    for (unsigned i = 0; i < PUSHED_OUT_MAX; i++) {
        uint8_t id[AUDIT_ID_BYTES];
        uint64_t bytes;
        TRY(sum_size_get(s, &of->size, &bytes));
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
    struct audit_line_keys k;
    struct slice there;
    uint8_t value[KV_CHUNK_BYTES];
    audit_line_keys_make(s, line, &k);
    enum err e = store_get(s, &k.line, &there);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    const size_t bytes = pb__audit_line__pack(line, value);
    TRY(store_put(s, &k.line, slice_make(value, bytes)));
    if (k.by_domain.n > 0) {
        TRY(store_put(s, &k.by_domain, slice_str("")));
    }
    for (size_t i = 0; i < k.n_sums; i++) {
        TRY(store_put(s, &k.sums[i].listed, slice_str("")));
        TRY(sum_size_change(s, &k.sums[i].size, audit_line_cost(bytes), 0));
    }
    if (keep_bytes == 0) {
        return OK;
    }
    if (k.n_sums > 1) {
        TRY(sum_shrink(s, &k.sums[1], u64_max(keep_bytes / USER_DIVISOR, audit_line_cost(KV_CHUNK_BYTES))));
    }
    return sum_shrink(s, &k.sums[0], keep_bytes);
}
