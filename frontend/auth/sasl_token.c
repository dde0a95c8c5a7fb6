#include "frontend/auth/sasl_token.h"

#include "proto/base/piece.h"

#define SEPARATOR '\1'

/* kvpair = key "=" value %x01
 * The pairs end with an empty one. ERR_INVAL: they do not, or the key is there twice. ERR_NOTFOUND. */
static enum err pair_find(struct slice pairs, const char *key, struct slice *out_value)
{
    enum err result = ERR_NOTFOUND;
    while (pairs.n > 1) {
        struct slice pair = piece_cut(&pairs, SEPARATOR);
        if (slice_find(pair, '=') == pair.n) {
            return ERR_INVAL;
        }
        if (!slice_eq_str(piece_cut(&pair, '='), key)) {
            continue;
        }
        if (result == OK) {
            return ERR_INVAL;
        }
        *out_value = pair;
        result = OK;
    }
    if (pairs.n == 0 || pairs.p[0] != SEPARATOR) {
        return ERR_INVAL;
    }
    return result;
}

/* credentials = "Bearer" 1*SP b64token (RFC 6750, 2.1). Issuers use more characters than that has. */
static enum err token_find(struct slice pairs, struct slice *out)
{
    struct slice value;
    if (pair_find(pairs, "auth", &value) != OK) {
        return ERR_INVAL;
    }
    if (value.n > 0 && !slice_ieq_str(piece_cut(&value, ' '), "Bearer")) {
        return ERR_INVAL;
    }
    value = slice_trim(value);
    for (size_t i = 0; i < value.n; i++) {
        if (value.p[i] <= ' ' || value.p[i] > '~') {
            return ERR_INVAL;
        }
    }
    *out = value;
    return OK;
}

/* saslname = 1*(UTF8-char-safe / "=2C" / "=3D") (RFC 5801, 4). Many clients leave "=" as it is. */
static enum err saslname_unescape(struct slice name, struct buf *out)
{
    for (size_t i = 0; i < name.n; i++) {
        struct slice three = slice_sub(name, i, i + 3);
        uint8_t c = name.p[i];
        if (slice_eq_str(three, "=2C")) {
            c = ',';
            i += 2;
        } else if (slice_eq_str(three, "=3D")) {
            i += 2;
        }
        TRY(buf_append_u8(out, c));
    }
    return OK;
}

/* client-resp = gs2-header %x01 *kvpair %x01
 * gs2-header  = ("n" / "y") "," ["a=" saslname] ","
 * We have no channel binding, so "p=" is refused. */
enum err sasl_oauthbearer_parse(struct slice message, struct buf *user, struct auth_request *io)
{
    struct slice header = piece_cut(&message, SEPARATOR);
    struct slice binding = piece_cut(&header, ',');
    if ((!slice_eq_str(binding, "n") && !slice_eq_str(binding, "y")) || slice_find(header, ',') + 1 != header.n) {
        return ERR_INVAL;
    }
    struct slice name = piece_cut(&header, ',');
    if (name.n > 0 && !slice_eq_str(piece_cut(&name, '='), "a")) {
        return ERR_INVAL;
    }
    TRY(token_find(message, &io->token));
    TRY(saslname_unescape(name, user));
    io->user = buf_slice(user);
    return OK;
}

/* "user=" user %x01 "auth=Bearer " token %x01 %x01 */
enum err sasl_xoauth2_parse(struct slice message, struct auth_request *io)
{
    if (pair_find(message, "user", &io->user) != OK) {
        return ERR_INVAL;
    }
    return token_find(message, &io->token);
}
