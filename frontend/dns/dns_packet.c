#include "frontend/dns/dns_packet.h"

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/minmax.h"
#include "proto/message/domain_name.h"

#define OPT_BYTES 11
#define HEADER_BYTES 12
#define LABEL_BYTES_MAX 63
#define POINTERS_MAX 128 /* in one name */
#define ALIASES_MAX 16

#define FLAG_RESPONSE 0x8000
#define FLAG_AUTHORITATIVE 0x0400
#define FLAG_TRUNCATED 0x0200
#define FLAG_RECURSION_DESIRED 0x0100
#define FLAG_RECURSION_AVAILABLE 0x0080
#define FLAG_AUTHENTIC 0x0020
#define FLAG_CHECKING_DISABLED 0x0010
#define RCODE_MASK 0x000f
#define RCODE_NXDOMAIN 3

#define CLASS_IN 1
#define TYPE_SOA 6
#define TYPE_OPT 41

struct name {
    char text[DNS_NAME_BYTES_MAX + 1];
};

/* A resource record whose data is not decoded yet. */
struct resource {
    struct name owner;
    uint16_t type; /* 0 in other classes than IN */
    uint32_t ttl_s;
    struct slice data;
};

struct message {
    struct slice packet;
    uint16_t flags, n_answers, n_authorities;
    struct reader rest;
    struct name name; /* the question's, then each alias's target */
    uint32_t ttl_s;   /* the least of the records used so far */
};

static bool is_name_byte(uint8_t c)
{
    c = ascii_lower(c);
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
}

static bool is_printable(uint8_t c)
{
    return c >= ' ' && c < 0x7f && c != '.';
}

static bool has_printable_labels(struct slice name)
{
    size_t label = 0;
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] == '.' && label > 0) {
            label = 0;
        } else if (!is_printable(name.p[i]) || ++label > LABEL_BYTES_MAX) {
            return false;
        }
    }
    return label > 0 && name.n <= DNS_NAME_BYTES_MAX;
}

bool dns_name_askable(struct slice name, enum dns_type type)
{
    if (type == DNS_HOST) {
        return domain_name_valid(name, DOMAIN_DNS);
    }
    return has_printable_labels(name);
}

static size_t query_write(uint16_t id, uint16_t flags, struct slice rest, uint16_t type,
                          uint8_t out[DNS_QUERY_BYTES_MAX])
{
    memset(out, 0, DNS_QUERY_BYTES_MAX);
    put_be16(out, id);
    put_be16(out + 2, FLAG_RECURSION_DESIRED | flags);
    put_be16(out + 4, 1);  /* the question */
    put_be16(out + 10, 1); /* the OPT record */
    uint8_t *p = out + HEADER_BYTES;
    while (rest.n > 0) {
        size_t n = slice_find(rest, '.');
        *p = (uint8_t)n;
        memcpy(p + 1, rest.p, n);
        p += 1 + n;
        rest = slice_sub(rest, n + 1, rest.n);
    }
    put_be16(p + 1, type);
    put_be16(p + 3, CLASS_IN);
    uint8_t *opt = p + 5; /* RFC 6891, 6.1.2: eleven bytes, all others zero */
    put_be16(opt + 1, TYPE_OPT);
    put_be16(opt + 3, DNS_UDP_BYTES);
    return (size_t)(opt + OPT_BYTES - out);
}

size_t dns_packet_query(uint16_t id, const char *name, enum dns_type type, uint8_t out[DNS_QUERY_BYTES_MAX])
{
    ASSERT(dns_name_askable(slice_str(name), type));
    return query_write(id, FLAG_AUTHENTIC, slice_str(name), (uint16_t)type, out);
}

size_t dns_packet_root_query(uint16_t id, bool validated, uint8_t out[DNS_QUERY_BYTES_MAX])
{
    return query_write(id, validated ? 0 : FLAG_CHECKING_DISABLED, slice_str(""), TYPE_SOA, out);
}

enum dns_reply dns_packet_reply(struct slice query, struct slice packet)
{
    size_t question_end = query.n - OPT_BYTES;
    if (packet.n < question_end || get_be16(packet.p) != get_be16(query.p) ||
        (get_be16(packet.p + 2) & FLAG_RESPONSE) == 0 ||
        !slice_ieq(slice_sub(packet, HEADER_BYTES, question_end), slice_sub(query, HEADER_BYTES, question_end))) {
        return DNS_REPLY_FOREIGN;
    }
    uint16_t flags = get_be16(packet.p + 2);
    if ((flags & FLAG_TRUNCATED) != 0) {
        return DNS_REPLY_TRUNCATED;
    }
    return (flags & RCODE_MASK) == 0 || (flags & RCODE_MASK) == RCODE_NXDOMAIN ? DNS_REPLY_ANSWER : DNS_REPLY_FAILURE;
}

static uint16_t read_be16(struct reader *r)
{
    return __builtin_bswap16(reader_le16(r));
}

/* A TTL with the highest bit set counts as zero (RFC 2181, 8). */
static uint32_t read_ttl(struct reader *r)
{
    uint32_t ttl_s = __builtin_bswap32(reader_le32(r));
    if (ttl_s > INT32_MAX) {
        return 0;
    }
    return ttl_s;
}

static enum err read_status(const struct reader *r)
{
    if (r->failed) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static enum err name_append(struct name *name, size_t *length, struct slice label)
{
    if (*length > 0) {
        name->text[(*length)++] = '.';
    }
    if (label.n > LABEL_BYTES_MAX || *length + label.n > DNS_NAME_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < label.n; i++) {
        uint8_t c = ascii_lower(label.p[i]);
        if (!is_name_byte(c) && c != '/' && c != ':') {
            c = '?';
        }
        name->text[(*length)++] = (char)c;
    }
    return OK;
}

/* Labels that end with an empty one, or with a pointer to more labels (RFC 1035, 4.1.4). */
static enum err read_name(struct slice packet, struct reader *r, struct name *name)
{
    struct reader elsewhere;
    size_t length = 0;
    unsigned pointers = 0;
    for (uint8_t n = reader_u8(r); n != 0; n = reader_u8(r)) {
        if (n < 0xc0) {
            TRY(name_append(name, &length, reader_bytes(r, n)));
            continue;
        }
        size_t offset = (size_t)(n & 0x3f) << 8 | reader_u8(r);
        if (r->failed || ++pointers > POINTERS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        elsewhere = reader_make(slice_sub(packet, offset, packet.n));
        r = &elsewhere;
    }
    name->text[length] = '\0';
    return read_status(r);
}

static enum err read_resource(struct slice packet, struct reader *r, struct resource *rr)
{
    TRY(read_name(packet, r, &rr->owner));
    rr->type = read_be16(r);
    if (read_be16(r) != CLASS_IN) {
        rr->type = 0;
    }
    rr->ttl_s = read_ttl(r);
    rr->data = reader_bytes(r, read_be16(r));
    return read_status(r);
}

/* A server that neither resolves nor has the zone sends a referral, which must not be taken for "no such record". */
static bool is_answered(const struct message *m)
{
    unsigned rcode = m->flags & RCODE_MASK;
    bool knows = (m->flags & (FLAG_AUTHORITATIVE | FLAG_RECURSION_AVAILABLE)) != 0 || m->n_answers > 0;
    return rcode == RCODE_NXDOMAIN || (rcode == 0 && knows);
}

static enum err read_question(struct message *m, enum dns_type type)
{
    struct slice header = reader_bytes(&m->rest, HEADER_BYTES);
    TRY(read_status(&m->rest));
    m->flags = get_be16(header.p + 2);
    m->n_answers = get_be16(header.p + 6);
    m->n_authorities = get_be16(header.p + 8);
    if ((m->flags & (FLAG_RESPONSE | FLAG_TRUNCATED)) != FLAG_RESPONSE || get_be16(header.p + 4) != 1) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (!is_answered(m)) {
        return ERR_UNAVAILABLE;
    }
    if (m->n_answers > DNS_RECORDS_MAX || m->n_authorities > DNS_RECORDS_MAX) {
        return ERR_LIMIT;
    }
    TRY(read_name(m->packet, &m->rest, &m->name));
    if (read_be16(&m->rest) != type || read_be16(&m->rest) != CLASS_IN) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

/* ERR_NOTFOUND: the name is no alias. */
static enum err follow_alias(struct message *m)
{
    struct reader answers = m->rest;
    for (unsigned i = 0; i < m->n_answers; i++) {
        struct resource rr;
        TRY(read_resource(m->packet, &answers, &rr));
        if (rr.type == DNS_CNAME && strcmp(rr.owner.text, m->name.text) == 0) {
            struct reader target = reader_make(rr.data);
            m->ttl_s = u32_min(m->ttl_s, rr.ttl_s);
            return read_name(m->packet, &target, &m->name);
        }
    }
    return ERR_NOTFOUND;
}

static enum err follow_aliases(struct message *m)
{
    for (unsigned i = 0; i <= ALIASES_MAX; i++) {
        enum err e = follow_alias(m);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
    }
    return ERR_LIMIT;
}

static enum err decode_name(struct slice packet, struct reader *r, struct arena *arena, struct dns_record *record)
{
    struct name name;
    TRY(read_name(packet, r, &name));
    return dns_record_set(record, slice_str(name.text), arena);
}

static enum err decode_text(struct reader *r, struct arena *arena, struct dns_record *record)
{
    uint8_t *text = arena_zalloc(arena, reader_left(r) + 1);
    TRY_ALLOC(text);
    record->data.p = text;
    while (reader_left(r) > 0) {
        struct slice piece = reader_bytes(r, reader_u8(r));
        TRY(read_status(r));
        memcpy(text + record->data.n, piece.p, piece.n);
        record->data.n += piece.n;
    }
    return OK;
}

static enum err decode(struct slice packet, enum dns_type type, struct reader *r, struct arena *arena,
                       struct dns_record *record)
{
    switch (type) {
    case DNS_A:
        return dns_record_set(record, reader_bytes(r, 4), arena);
    case DNS_AAAA:
        return dns_record_set(record, reader_bytes(r, 16), arena);
    case DNS_CNAME:
    case DNS_PTR:
        return decode_name(packet, r, arena, record);
    case DNS_MX:
        record->preference = read_be16(r);
        return decode_name(packet, r, arena, record);
    case DNS_SRV:
        record->preference = read_be16(r);
        (void)read_be16(r); /* weight */
        record->port = read_be16(r);
        return decode_name(packet, r, arena, record);
    case DNS_TXT:
        return decode_text(r, arena, record);
    case DNS_TLSA:
        record->usage = reader_u8(r);
        record->selector = reader_u8(r);
        record->matching = reader_u8(r);
        return dns_record_set(record, reader_bytes(r, reader_left(r)), arena);
    case DNS_HOST:
        break;
    }
    return ERR_HERE(ERR_CORRUPT);
}

static enum err read_records(struct message *m, enum dns_type type, struct arena *arena, struct dns_answer *a)
{
    for (unsigned i = 0; i < m->n_answers; i++) {
        struct resource rr;
        TRY(read_resource(m->packet, &m->rest, &rr));
        if (a->no_name || rr.type != type || strcmp(rr.owner.text, m->name.text) != 0) {
            continue;
        }
        struct reader data = reader_make(rr.data);
        TRY(decode(m->packet, type, &data, arena, &a->records[a->n_records++]));
        if (data.failed || reader_left(&data) > 0) {
            return ERR_HERE(ERR_CORRUPT);
        }
        m->ttl_s = u32_min(m->ttl_s, rr.ttl_s);
    }
    return OK;
}

/* The lesser of the SOA record's own TTL and its last field, MINIMUM; zero without one. */
static enum err read_negative_ttl(struct message *m)
{
    uint32_t ttl_s = 0;
    for (unsigned i = 0; i < m->n_authorities; i++) {
        struct resource rr;
        TRY(read_resource(m->packet, &m->rest, &rr));
        if (rr.type == TYPE_SOA && rr.data.n >= 4) {
            struct reader minimum = reader_make(slice_sub(rr.data, rr.data.n - 4, rr.data.n));
            ttl_s = u32_min(rr.ttl_s, read_ttl(&minimum));
        }
    }
    m->ttl_s = u32_min(m->ttl_s, ttl_s);
    return OK;
}

enum err dns_packet_parse(struct slice packet, enum dns_type type, struct arena *arena, struct dns_answer *out)
{
    struct message m = {.packet = packet, .rest = reader_make(packet), .ttl_s = INT32_MAX};
    TRY(read_question(&m, type));
    if (type != DNS_CNAME) {
        TRY(follow_aliases(&m));
    }
    struct dns_answer a = {.name = arena_strdup(arena, m.name.text),
                           .no_name = (m.flags & RCODE_MASK) == RCODE_NXDOMAIN,
                           .secure = (m.flags & FLAG_AUTHENTIC) != 0,
                           .records = arena_calloc(arena, m.n_answers, sizeof(*a.records))};
    if (a.name == NULL || a.records == NULL) {
        return ERR_NOMEM;
    }
    TRY(read_records(&m, type, arena, &a));
    if (a.n_records == 0) {
        TRY(read_negative_ttl(&m));
    }
    a.ttl_s = m.ttl_s;
    *out = a;
    return OK;
}
