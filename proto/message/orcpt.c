#include "proto/message/orcpt.h"

#include <string.h>

#include "proto/base/hex.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define ORCPT_BYTES_MAX 500

/* ERR_INVAL: the address cannot be written so. */
static enum err orcpt_write(struct arena *arena, const char *address, struct buf *out)
{
    char *ascii;
    TRY(mail_address_to_ascii(arena, slice_str(address), &ascii));
    if (!utf8_is_ascii(slice_str(ascii))) {
        return ERR_INVAL;
    }
    TRY(buf_append_str(out, "rfc822;"));
    for (const char *p = ascii; *p != '\0'; p++) {
        if (*p > ' ' && *p <= '~' && *p != '+' && *p != '=') {
            TRY(buf_printf(out, "%c", *p));
        } else {
            TRY(buf_printf(out, "+%02X", (unsigned)*p));
        }
    }
    return OK;
}

enum err orcpt_of_address(struct arena *arena, const char *address, char **out)
{
    SCOPED_BUF(value, ORCPT_BYTES_MAX);
    const enum err e = orcpt_write(arena, address, &value);
    if (e == ERR_NOMEM) {
        return e;
    }
    if (e != OK) {
        buf_reset(&value);
    }
    *out = arena_slice_str(arena, buf_slice(&value));
    TRY_ALLOC(*out);
    return OK;
}

enum err orcpt_address(struct arena *arena, const char *orcpt, char **out)
{
    const struct slice text = slice_str(orcpt);
    char *address = arena_calloc(arena, text.n + 1, 1);
    TRY_ALLOC(address);
    for (size_t i = strcspn(orcpt, ";") + 1, n = 0; i < text.n; i++, n++) {
        address[n] = orcpt[i];
        if (orcpt[i] == '+' && hex_octet(text, i + 1) >= 0) {
            address[n] = (char)hex_octet(text, i + 1);
            i += 2;
        }
    }
    *out = address;
    return OK;
}
