#include "frontend/abuse/dnsbl.h"

#include "frontend/dns/dns_packet.h"
#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/message/domain_name.h"

#define ZONE_BYTES_MAX (DNS_NAME_BYTES_MAX - 64) /* an IPv6 address stands before it */
#define WEIGHT_MAX 1000
#define ANSWER_FIRST 0x7f000000u /* 127.0.0.0 */
#define ANSWER_LAST 0x7ffffeffu  /* 127.255.254.255 */

static enum err answer_parse(struct slice text, uint32_t *out)
{
    struct network_address a;
    TRY(network_address_parse(text, &a));
    struct slice bytes = network_address_client(&a);
    if (bytes.n != 4 || get_be32(bytes.p) < ANSWER_FIRST || get_be32(bytes.p) > ANSWER_LAST) {
        return ERR_INVAL;
    }
    *out = get_be32(bytes.p);
    return OK;
}

/* address ["-" address] */
static enum err range_parse(struct slice text, struct dnsbl *l)
{
    bool two = slice_find(text, '-') < text.n;
    struct slice first = piece_take(&text, '-');
    TRY(answer_parse(first, &l->first));
    TRY(answer_parse(two ? slice_trim(text) : first, &l->last));
    if (l->first > l->last) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err weight_parse(struct slice text, int32_t *out)
{
    bool negative = slice_istarts_with(text, "-");
    uint64_t value;
    if (slice_u64(slice_sub(text, negative ? 1 : 0, text.n), &value) != OK || value > WEIGHT_MAX) {
        return ERR_INVAL;
    }
    *out = negative ? -(int32_t)value : (int32_t)value;
    return OK;
}

static enum err list_parse(struct slice text, struct dnsbl *l)
{
    bool weighted = slice_find(text, '*') < text.n;
    struct slice head = piece_take(&text, '*');
    bool ranged = slice_find(head, '=') < head.n;
    *l = (struct dnsbl){.zone = piece_take(&head, '='), .first = ANSWER_FIRST, .last = ANSWER_LAST, .weight = 1};
    if (ranged) {
        TRY(range_parse(head, l));
    }
    if (weighted) {
        TRY(weight_parse(slice_trim(text), &l->weight));
    }
    if (l->zone.n > ZONE_BYTES_MAX || !domain_name_valid(l->zone, DOMAIN_DNS)) {
        return ERR_INVAL;
    }
    return OK;
}

enum err dnsbl_set_parse(const char *text, struct dnsbl_set *out, struct buf *why)
{
    out->n = 0;
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        struct slice piece = piece_take(&rest, ',');
        if (piece.n == 0) {
            continue;
        }
        if (out->n == DNSBL_SET_MAX) {
            return EXPLAIN(why, ERR_LIMIT, "at most %d DNSBLs can be configured", DNSBL_SET_MAX);
        }
        if (list_parse(piece, &out->list[out->n++]) != OK) {
            return EXPLAIN(
                why, ERR_INVAL,
                "'%.*s' is not a valid DNSBL; examples are bl.example.net*2 and bl.example.org=127.0.0.2-127.0.0.9",
                (int)piece.n, (const char *)piece.p);
        }
    }
    return OK;
}

enum dnsbl_listing dnsbl_read(const struct dnsbl *l, const struct dns_answer *answer)
{
    enum dnsbl_listing listing = DNSBL_LISTING_NO;
    for (size_t i = 0; i < answer->n_records; i++) {
        uint32_t code = answer->records[i].data.n == 4 ? get_be32(answer->records[i].data.p) : 0;
        if (code < ANSWER_FIRST || code > ANSWER_LAST) {
            return DNSBL_LISTING_ERROR;
        }
        if (code >= l->first && code <= l->last) {
            listing = DNSBL_LISTING_YES;
        }
    }
    return listing;
}
