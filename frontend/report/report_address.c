#include "frontend/report/report_address.h"

#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define URI_BYTES_MAX 1024

enum err report_address_parse(struct slice text, struct arena *arena, const char **out)
{
    char *address;
    if (!mail_address_valid(text, MAIL_ADDRESS_PLAIN)) {
        return ERR_INVAL;
    }
    TRY(mail_address_to_ascii(arena, text, &address));
    *out = address;
    return OK;
}

void report_addresses_add(struct report_addresses *to, const char *address)
{
    for (size_t i = 0; i < to->n; i++) {
        if (slice_ieq_str(slice_str(to->list[i]), address)) {
            return;
        }
    }
    if (to->n < REPORT_ADDRESSES_MAX) {
        to->list[to->n++] = address;
    }
}

static enum err percent_decode(struct slice text, uint8_t scratch[URI_BYTES_MAX], struct slice *out)
{
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        if (n == URI_BYTES_MAX) {
            return ERR_INVAL;
        }
        if (text.p[i] != '%') {
            scratch[n++] = text.p[i];
            continue;
        }
        int octet = hex_octet(text, i + 1);
        if (octet < 0) {
            return ERR_INVAL;
        }
        scratch[n++] = (uint8_t)octet;
        i += 2;
    }
    *out = slice_make(scratch, n);
    return OK;
}

/* "mailto:" address ["?" fields] ["!" size]. Both ends are ignored; the size is of RFC 7489. */
static enum err uri_parse(struct slice uri, struct arena *arena, const char **out)
{
    uint8_t scratch[URI_BYTES_MAX];
    struct slice address;
    if (!slice_ieq_str(piece_cut(&uri, ':'), "mailto")) {
        return ERR_INVAL;
    }
    uri = piece_cut(&uri, '!');
    TRY(percent_decode(piece_take(&uri, '?'), scratch, &address));
    return report_address_parse(address, arena, out);
}

enum err report_addresses_parse(struct slice uris, struct arena *arena, struct report_addresses *to)
{
    while (uris.n > 0 && to->n < REPORT_ADDRESSES_MAX) {
        const char *address;
        enum err e = uri_parse(piece_take(&uris, ','), arena, &address);
        if (e != ERR_INVAL) {
            TRY(e);
            report_addresses_add(to, address);
        }
    }
    return OK;
}
