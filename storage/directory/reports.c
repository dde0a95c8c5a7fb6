#include "storage/directory/reports.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/mail/report.h"
#include "storage/mailbox/pb.h"

#define TRIM_REPORTS_MAX (2 * REPORT_BATCH_MAX)

/* Apply's own rule, which only keeps the key sound and never changes. */
static bool fits_key(const char *domain)
{
    for (size_t i = 0; domain[i] != '\0'; i++) {
        if (i == DIR_DOMAIN_BYTES_MAX || domain[i] <= ' ' || domain[i] > '~') {
            return false;
        }
    }
    return domain[0] != '\0';
}

bool dir_report_valid(const Pb__Report *report)
{
    return report != NULL && (report->kind == PB__REPORT__KIND__DMARC || report->kind == PB__REPORT__KIND__TLS) &&
           fits_key(report->domain);
}

bool dir_dmarc_count_valid(const Pb__DmarcCount *count)
{
    if (count->policy == NULL || count->row == NULL || !fits_key(count->domain) ||
        pb__dmarc_count__get_packed_size(count) > REPORT_COUNT_BYTES_MAX) {
        return false;
    }
    size_t unknown = count->policy->base.n_unknown_fields + count->row->base.n_unknown_fields;
    for (size_t i = 0; i < count->row->n_signatures; i++) {
        unknown += count->row->signatures[i]->base.n_unknown_fields;
    }
    return unknown == 0;
}

/* --- room --- */

static uint16_t group_of(const char *domain)
{
    const char *last_two = domain + strlen(domain);
    for (int dots = 0; last_two > domain; last_two--) {
        if (last_two[-1] == '.' && ++dots == 2) {
            break;
        }
    }
    return (uint16_t)(hash_stable(last_two, strlen(last_two)) % DIR_REPORT_GROUPS);
}

struct room {
    struct key key;
    uint64_t used_bytes;
};

static enum err room_get(const struct store *s, uint32_t day, uint16_t group, struct room *room)
{
    uint8_t v[8] = {0};
    dir_key(&room->key, s, DIRECTORY_REPORT_ROOM);
    key_u32(&room->key, day);
    key_u16(&room->key, group);
    TRY(store_optional(store_get_row(s, &room->key, v, sizeof(v))));
    room->used_bytes = get_le64(v);
    return OK;
}

static enum err room_add(const struct store *s, const struct room *room, size_t bytes)
{
    uint8_t v[8];
    put_le64(v, room->used_bytes + bytes);
    return store_put_row(s, &room->key, v, sizeof(v));
}

static enum err room_take(const struct store *s, const Pb__Report *report, size_t bytes, bool *out_taken)
{
    struct room all;
    struct room group;
    TRY(room_get(s, report->day, DIR_REPORT_ALL_GROUPS, &all));
    TRY(room_get(s, report->day, group_of(report->domain), &group));
    bool taken = all.used_bytes + bytes <= DIR_REPORT_FREE_BYTES ||
                 group.used_bytes + bytes <= DIR_REPORT_FREE_BYTES / DIR_REPORT_GROUPS;
    if (taken) {
        TRY(room_add(s, &all, bytes));
        TRY(room_add(s, &group, bytes));
    }
    *out_taken = taken;
    return OK;
}

/* --- reports --- */

static void key_report_rest(struct key *k, const Pb__Report *report)
{
    key_u32(k, report->day);
    key_u8(k, (uint8_t)report->kind);
    key_bytes(k, report->domain, strlen(report->domain));
}

static void key_report(struct key *k, const struct store *s, const Pb__Report *report)
{
    dir_key(k, s, DIRECTORY_REPORTS);
    key_report_rest(k, report);
}

static enum err put_message(const struct store *s, const struct key *k, const ProtobufCMessage *message)
{
    SCOPED_BUF(packed, KV_CHUNK_BYTES);
    TRY(pb_pack(message, &packed));
    return store_put(s, k, buf_slice(&packed));
}

enum err dir_report_decode(struct slice rest, struct slice value, struct arena *a, Pb__Report **out)
{
    ProtobufCMessage *message;
    struct key expected = {.n = 0};
    TRY(pb_unpack_stored(&pb__report__descriptor, value, a, &message));
    Pb__Report *report = (Pb__Report *)(void *)message;
    if (!dir_report_valid(report) || (report->kind == PB__REPORT__KIND__DMARC && report->policy == NULL)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    key_report_rest(&expected, report);
    if (!slice_eq(rest, key_slice(&expected))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = report;
    return OK;
}

enum err dir_report_get(const struct store *s, struct arena *a, const Pb__Report *which, Pb__Report **out)
{
    struct key k;
    struct slice value;
    dir_key(&k, s, DIRECTORY_REPORTS);
    size_t prefix_bytes = k.n;
    key_report_rest(&k, which);
    TRY(store_get(s, &k, &value));
    return dir_report_decode(slice_sub(key_slice(&k), prefix_bytes, k.n), value, a, out);
}

/* Replaces a new report by the stored one, or takes room for it. ERR_NOTFOUND: there is neither. */
static enum err report_open(const struct store *s, struct arena *a, Pb__Report *report)
{
    Pb__Report *stored;
    bool taken;
    enum err e = dir_report_get(s, a, report, &stored);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        *report = *stored;
        return OK;
    }
    struct key k;
    key_report(&k, s, report);
    TRY(room_take(s, report, k.n + pb__report__get_packed_size(report), &taken));
    return taken ? OK : ERR_NOTFOUND;
}

static enum err report_put(const struct store *s, const Pb__Report *report)
{
    struct key k;
    key_report(&k, s, report);
    return put_message(s, &k, &report->base);
}

enum err dir_report_add_sessions(const struct store *s, struct arena *a, uint32_t day, const char *domain,
                                 uint64_t sessions)
{
    Pb__Report report = PB__REPORT__INIT;
    report.day = day;
    report.kind = PB__REPORT__KIND__TLS;
    report.domain = (char *)domain;
    enum err e = report_open(s, a, &report);
    if (e != OK) {
        return store_optional(e);
    }
    report.count += sessions;
    return report_put(s, &report);
}

/* --- rows --- */

void dir_report_rows_key(struct key *k, const struct store *s, const Pb__Report *report)
{
    dir_key(k, s, DIRECTORY_REPORT_ROWS);
    key_u32(k, report->day);
    key_bytes(k, report->domain, strlen(report->domain) + 1);
}

enum err dir_report_row_decode(struct slice value, struct arena *a, Pb__DmarcRow **out)
{
    ProtobufCMessage *message;
    TRY(pb_unpack_stored(&pb__dmarc_row__descriptor, value, a, &message));
    *out = (Pb__DmarcRow *)(void *)message;
    return OK;
}

/* The key ends in a hash of all that the row says but its number. */
static enum err key_row(struct key *k, const struct store *s, const Pb__Report *report, Pb__DmarcRow row)
{
    SCOPED_BUF(packed, KV_CHUNK_BYTES);
    row.messages = 0;
    TRY(pb_pack(&row.base, &packed));
    dir_report_rows_key(k, s, report);
    key_u64(k, hash_stable(buf_slice(&packed).p, packed.len));
    return OK;
}

static enum err row_make(const struct store *s, const struct key *k, Pb__Report *report, const Pb__DmarcRow *row)
{
    size_t bytes = k->n + pb__dmarc_row__get_packed_size(row);
    bool taken = false;
    if (report->bytes + bytes <= DIR_REPORT_BYTES_MAX) {
        TRY(room_take(s, report, bytes, &taken));
    }
    if (!taken) {
        report->omitted += row->messages;
        return OK;
    }
    report->bytes += (uint32_t)bytes;
    return put_message(s, k, &row->base);
}

static enum err row_add(const struct store *s, struct arena *a, Pb__Report *report, const Pb__DmarcRow *row)
{
    struct key k;
    struct slice value;
    Pb__DmarcRow *stored;
    TRY(key_row(&k, s, report, *row));
    enum err e = store_get(s, &k, &value);
    if (e == ERR_NOTFOUND) {
        return row_make(s, &k, report, row);
    }
    TRY(e);
    TRY(dir_report_row_decode(value, a, &stored));
    stored->messages += row->messages;
    return put_message(s, &k, &stored->base);
}

enum err dir_report_add_messages(const struct store *s, struct arena *a, const Pb__DmarcCount *count)
{
    Pb__Report report = PB__REPORT__INIT;
    report.day = count->day;
    report.domain = count->domain;
    report.policy = count->policy;
    enum err e = report_open(s, a, &report);
    if (e != OK) {
        return store_optional(e);
    }
    report.policy = count->policy;
    report.count += count->row->messages;
    TRY(row_add(s, a, &report, count->row));
    return report_put(s, &report);
}

/* --- removal --- */

enum err dir_report_del(const struct store *s, const Pb__Report *which)
{
    struct key k;
    if (which->kind == PB__REPORT__KIND__DMARC) {
        uint32_t budget = UINT32_MAX; /* DIR_REPORT_BYTES_MAX bounds the rows */
        bool done;
        dir_report_rows_key(&k, s, which);
        TRY(store_del_range(s, &k, &budget, &done));
    }
    key_report(&k, s, which);
    return store_del_any(s, &k);
}

/* The table's first row, if its day is too old. ERR_NOTFOUND. */
static enum err seek_expired(struct scan *sc, uint32_t today, struct slice *out_rest, struct slice *out_value)
{
    TRY(scan_seek(sc, &sc->prefix, out_rest, out_value));
    if (out_rest->n < sizeof(uint32_t)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return get_be32(out_rest->p) + DIR_REPORT_DAYS < today ? OK : ERR_NOTFOUND;
}

/* ERR_NOTFOUND: none is left that has expired. */
static enum err expired_report(const struct store *s, struct arena *a, uint32_t today, Pb__Report **out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&prefix, s, DIRECTORY_REPORTS);
    TRY(scan_open(&sc, s, &prefix));
    TRY(seek_expired(&sc, today, &rest, &value));
    return dir_report_decode(rest, value, a, out);
}

static enum err trim_reports(const struct store *s, struct arena *a, uint32_t today)
{
    for (size_t i = 0, bytes = 0; i < TRIM_REPORTS_MAX && bytes < DIR_REPORT_BYTES_MAX; i++) {
        Pb__Report *report;
        TRY(expired_report(s, a, today, &report));
        TRY(dir_report_del(s, report));
        bytes += report->bytes;
    }
    return OK;
}

static enum err trim_room(const struct store *s, uint32_t today)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&prefix, s, DIRECTORY_REPORT_ROOM);
    TRY(scan_open(&sc, s, &prefix));
    for (size_t i = 0; i < TRIM_REPORTS_MAX; i++) {
        struct slice rest;
        struct slice value;
        TRY(seek_expired(&sc, today, &rest, &value));
        TRY(scan_del(&sc));
    }
    return OK;
}

enum err dir_reports_trim(const struct store *s, struct arena *a, uint32_t today)
{
    TRY(store_optional(trim_reports(s, a, today)));
    return store_optional(trim_room(s, today));
}
