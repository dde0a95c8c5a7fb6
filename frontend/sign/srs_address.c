#include "frontend/sign/srs_address.h"

#include <openssl/digest.h>
#include <openssl/hmac.h>
#include <openssl/mem.h>

#include "proto/base/buf.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define TAG_BYTES 4   /* "SRS0" */
#define HASH_AT 5     /* behind "SRS0=" */
#define HASH_DIGITS 7 /* 35 bits, and each guess takes an SMTP command */
#define PAYLOAD_AT (HASH_AT + HASH_DIGITS + 1)
#define DAY_DIGITS 2
#define LABEL_BYTES_MAX 63

static const char digits[] = "abcdefghijklmnopqrstuvwxyz234567";

/* --- addresses as SMTP writes them --- */

/* Appends the local part without its quoting. */
static enum err address_split(const char *address, struct buf *out_local, struct slice *out_domain)
{
    const char *at = strrchr(address, '@');
    if (at == NULL || at == address || at[1] == '\0') {
        return ERR_INVAL;
    }
    for (const char *p = address; *p != '\0'; p++) {
        if ((uint8_t)*p < ' ' || *p == 0x7f) {
            return ERR_INVAL;
        }
    }
    for (const char *p = address; p < at; p++) {
        if (*p == '\\' && p + 1 < at) {
            p++;
        } else if (*p == '"') {
            continue;
        }
        TRY(buf_append_u8(out_local, (uint8_t)*p));
    }
    *out_domain = slice_str(at + 1);
    return OK;
}

/* Dot-string = Atom *("." Atom) */
static bool is_dot_string(struct slice local)
{
    uint8_t before = '.';
    for (size_t i = 0; i < local.n; i++) {
        if (strchr(" ()<>[]:;@\\,\"", local.p[i]) != NULL || (local.p[i] == '.' && before == '.')) {
            return false;
        }
        before = local.p[i];
    }
    return before != '.';
}

static enum err put_local(struct slice local, struct buf *out)
{
    if (is_dot_string(local)) {
        return buf_append_slice(out, local);
    }
    TRY(buf_append_u8(out, '"'));
    for (size_t i = 0; i < local.n; i++) {
        if (local.p[i] == '"' || local.p[i] == '\\') {
            TRY(buf_append_u8(out, '\\'));
        }
        TRY(buf_append_u8(out, local.p[i]));
    }
    return buf_append_u8(out, '"');
}

static enum err address_join(struct slice local, struct slice domain, struct arena *arena, const char **out)
{
    SCOPED_BUF(text, SRS_ADDRESS_BYTES_MAX);
    TRY(put_local(local, &text));
    TRY(buf_append_u8(&text, '@'));
    TRY(buf_append_slice(&text, domain));
    const char *copy = arena_slice_str(arena, buf_slice(&text));
    if (copy == NULL) {
        return ERR_NOMEM;
    }
    *out = copy;
    return OK;
}

/* --- the parts of a local part --- */

/* Other forwarders may put "+" or "-" behind the tag. */
static bool begins_with_separator(struct slice s)
{
    return s.n > 0 && (s.p[0] == '=' || s.p[0] == '+' || s.p[0] == '-');
}

static bool has_tag(struct slice local, const char *tag)
{
    return slice_istarts_with(local, tag) && begins_with_separator(slice_sub(local, TAG_BYTES, local.n));
}

static void day_text(uint32_t day, char out[DAY_DIGITS])
{
    out[0] = digits[day / 32 % 32];
    out[1] = digits[day % 32];
}

/* version: the tag's digit. payload: all behind the hash. */
static enum err hash_text(ProtobufCBinaryData key, uint8_t version, struct slice payload, char out[HASH_DIGITS])
{
    uint8_t text[1 + SRS_ADDRESS_BYTES_MAX] = {version};
    uint8_t mac[EVP_MAX_MD_SIZE];
    unsigned mac_bytes;
    for (size_t i = 0; i < payload.n; i++) {
        text[1 + i] = ascii_lower(payload.p[i]);
    }
    if (HMAC(EVP_sha256(), key.data, key.len, text, 1 + payload.n, mac, &mac_bytes) == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < HASH_DIGITS; i++) {
        out[i] = digits[mac[i] % 32];
    }
    return OK;
}

/* --- forward --- */

static bool is_label(struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        if (strchr("abcdefghijklmnopqrstuvwxyz0123456789-", ascii_lower(s.p[i])) == NULL) {
            return false;
        }
    }
    return s.n > 0 && s.n <= LABEL_BYTES_MAX && s.p[0] != '-' && s.p[s.n - 1] != '-';
}

/* It becomes the domain of a bounce's recipient, and a stranger wrote it. */
static bool is_host_name(struct slice s)
{
    while (slice_find(s, '.') < s.n) {
        if (!is_label(piece_cut(&s, '.'))) {
            return false;
        }
    }
    return is_label(s);
}

/* If another forwarder made the address: the first forwarder's domain, and its local part behind "SRS0". */
static bool find_first_hop(struct slice *io_local, struct slice *io_domain)
{
    if (has_tag(*io_local, "SRS0")) {
        *io_local = slice_sub(*io_local, TAG_BYTES, io_local->n);
        return true;
    }
    struct slice rest = slice_sub(*io_local, HASH_AT, io_local->n);
    (void)piece_cut(&rest, '=');
    struct slice first = piece_cut(&rest, '=');
    if (!has_tag(*io_local, "SRS1") || !is_host_name(first) || !begins_with_separator(rest)) {
        return false;
    }
    *io_local = rest;
    *io_domain = first;
    return true;
}

static enum err make_payload(const struct srs *srs, const char *sender, uint8_t *out_version, struct buf *out)
{
    struct slice domain;
    SCOPED_BUF(unquoted, SRS_ADDRESS_BYTES_MAX);
    TRY(address_split(sender, &unquoted, &domain));
    if (slice_find(domain, '=') < domain.n) {
        return ERR_INVAL;
    }
    struct slice local = buf_slice(&unquoted);
    *out_version = '1';
    if (!find_first_hop(&local, &domain)) {
        char day[DAY_DIGITS];
        day_text(srs->day, day);
        *out_version = '0';
        TRY(buf_printf(out, "%c%c=", day[0], day[1]));
    }
    TRY(buf_append_slice(out, domain));
    TRY(buf_append_u8(out, '='));
    return buf_append_slice(out, local);
}

enum err srs_address_forward(const struct srs *srs, const char *sender, struct slice domain, struct arena *arena,
                             const char **out)
{
    uint8_t version;
    char hash[HASH_DIGITS + 1] = "";
    SCOPED_BUF(payload, SRS_ADDRESS_BYTES_MAX);
    SCOPED_BUF(local, SRS_ADDRESS_BYTES_MAX);
    TRY(make_payload(srs, sender, &version, &payload));
    TRY(hash_text(srs->keys->keys[0], version, buf_slice(&payload), hash));
    TRY(buf_printf(&local, "SRS%c=%s=", version, hash));
    TRY(buf_append_slice(&local, buf_slice(&payload)));
    return address_join(buf_slice(&local), domain, arena, out);
}

/* --- reverse --- */

bool srs_address_is(const char *address)
{
    struct slice s = slice_str(address + (address[0] == '"'));
    return slice_istarts_with(s, "SRS0=") || slice_istarts_with(s, "SRS1=");
}

static enum err check_hash(const struct srs *srs, struct slice local)
{
    uint8_t given[HASH_DIGITS];
    if (local.n < PAYLOAD_AT || local.p[PAYLOAD_AT - 1] != '=') {
        return ERR_AUTH;
    }
    for (size_t i = 0; i < HASH_DIGITS; i++) {
        given[i] = ascii_lower(local.p[HASH_AT + i]);
    }
    for (size_t i = 0; i < srs->keys->n_keys; i++) {
        char right[HASH_DIGITS];
        TRY(hash_text(srs->keys->keys[i], local.p[TAG_BYTES - 1], slice_sub(local, PAYLOAD_AT, local.n), right));
        if (CRYPTO_memcmp(given, right, HASH_DIGITS) == 0) {
            return OK;
        }
    }
    return ERR_AUTH;
}

/* Tomorrow is fine too: another frontend's clock may have passed midnight. */
static enum err check_day(const struct srs *srs, struct slice given)
{
    for (uint32_t back = 0; back <= SRS_DAYS_MAX + 1; back++) {
        char day[DAY_DIGITS];
        day_text(srs->day + 1 - back, day);
        if (slice_ieq(given, slice_make(day, sizeof(day)))) {
            return OK;
        }
    }
    return ERR_EXPIRED;
}

enum err srs_address_reverse(const struct srs *srs, const char *recipient, struct arena *arena, const char **out)
{
    struct slice ours;
    SCOPED_BUF(given, SRS_ADDRESS_BYTES_MAX);
    SCOPED_BUF(local, SRS_ADDRESS_BYTES_MAX);
    if (!srs_address_is(recipient)) {
        return ERR_NOTFOUND;
    }
    enum err e = address_split(recipient, &given, &ours);
    if (e == ERR_INVAL || e == ERR_LIMIT) {
        return ERR_AUTH;
    }
    TRY(e);
    TRY(check_hash(srs, buf_slice(&given)));
    struct slice rest = slice_sub(buf_slice(&given), PAYLOAD_AT, given.len);
    if (has_tag(buf_slice(&given), "SRS0")) {
        TRY(check_day(srs, piece_cut(&rest, '=')));
    } else {
        TRY(buf_append_str(&local, "SRS0"));
    }
    struct slice domain = piece_cut(&rest, '=');
    TRY(buf_append_slice(&local, rest));
    return address_join(buf_slice(&local), domain, arena, out);
}
