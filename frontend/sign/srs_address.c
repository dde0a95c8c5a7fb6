#include "frontend/sign/srs_address.h"

#include <openssl/digest.h>
#include <openssl/hmac.h>
#include <openssl/mem.h>

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define TAG_BYTES 4   /* "SRS0" */
#define HASH_AT 5     /* behind "SRS0=" */
#define HASH_DIGITS 7 /* 35 bits, and each guess takes an SMTP command */
#define OWNER_AT (HASH_AT + HASH_DIGITS)
#define SHARD_DIGITS 3
#define OWNER_DIGITS_MAX (SHARD_DIGITS + 13) /* The account follows the shard, and may have 64 bits. */
#define DAY_DIGITS 2
#define IDN_ARENA_BYTES 8192

_Static_assert(SHARDS_MAX < 1 << (5 * SHARD_DIGITS), "each shard fits into its digits");

static const char digits[] = "abcdefghijklmnopqrstuvwxyz234567";

/* --- addresses as SMTP writes them --- */

/* Appends the local part without its quoting. */
static enum err address_split(const char *address, struct buf *out_local, struct slice *out_domain)
{
    struct mail_address parts = mail_address_split_str(address);
    if (parts.local.n == 0 || mail_local_scan(parts.local) != parts.local.n || parts.domain.n == 0) {
        return ERR_INVAL;
    }
    *out_domain = parts.domain;
    return mail_local_unquote(parts.local, out_local);
}

static enum err address_join(struct slice local, struct slice domain, struct arena *arena, const char **out)
{
    SCOPED_BUF(text, SRS_ADDRESS_BYTES_MAX);
    TRY(mail_address_write(local, domain, MAIL_QUOTE_RFC, &text));
    const char *copy = arena_slice_str(arena, buf_slice(&text));
    TRY_ALLOC(copy);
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

/* Both numbers begin with their lowest digit. */
static struct slice owner_text(struct srs_owner owner, char out[OWNER_DIGITS_MAX])
{
    size_t n = 0;
    for (; owner.account != 0 && n < SHARD_DIGITS; owner.shard /= 32) {
        out[n++] = digits[owner.shard % 32];
    }
    for (; owner.account != 0; owner.account /= 32) {
        out[n++] = digits[owner.account % 32];
    }
    return slice_make(out, n);
}

static uint64_t number_of_digits(struct slice text)
{
    uint64_t number = 0;
    for (size_t i = text.n; i-- > 0;) {
        number = number << 5 | slice_find(slice_str(digits), ascii_lower(text.p[i]));
    }
    return number;
}

/* The first digits of the text's HMAC. */
static enum err mac_digits(ProtobufCBinaryData key, struct slice text, char *out, size_t n)
{
    uint8_t mac[EVP_MAX_MD_SIZE];
    unsigned mac_bytes;
    if (HMAC(EVP_sha256(), key.data, key.len, text.p, text.n, mac, &mac_bytes) == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        out[i] = digits[mac[i] % 32];
    }
    return OK;
}

/* Hashes the tag's digit and all behind the hash, of a local part that is longer than OWNER_AT. The text of an address
 * with an owner begins with another digit, so no hash is valid both with and without an owner. */
static enum err hash_text(ProtobufCBinaryData key, struct slice local, char out[HASH_DIGITS])
{
    const bool has_owner = local.p[OWNER_AT] != '=';
    const struct slice payload = slice_sub(local, has_owner ? OWNER_AT : OWNER_AT + 1, local.n);
    uint8_t text[1 + SRS_ADDRESS_BYTES_MAX] = {(uint8_t)(local.p[TAG_BYTES - 1] + (has_owner ? 2 : 0))};
    for (size_t i = 0; i < payload.n; i++) {
        text[1 + i] = ascii_lower(payload.p[i]);
    }
    return mac_digits(key, slice_make(text, 1 + payload.n), out, HASH_DIGITS);
}

/* --- forward --- */

/* If another forwarder made the address: the first forwarder's domain, and its local part behind "SRS0". That domain
 * will be in a bounce's recipient, and it is untrusted. */
static bool find_first_hop(struct slice *io_local, struct slice *io_domain)
{
    if (has_tag(*io_local, "SRS0")) {
        *io_local = slice_sub(*io_local, TAG_BYTES, io_local->n);
        return true;
    }
    struct slice rest = slice_sub(*io_local, HASH_AT, io_local->n);
    (void)piece_cut(&rest, '=');
    struct slice first = piece_cut(&rest, '=');
    if (!has_tag(*io_local, "SRS1") || !domain_name_valid(first, DOMAIN_SMTP) || !begins_with_separator(rest)) {
        return false;
    }
    *io_local = rest;
    *io_domain = first;
    return true;
}

static enum err put_day(const struct srs *srs, struct buf *out)
{
    char day[DAY_DIGITS];
    day_text(srs->day, day);
    return buf_printf(out, "%c%c=", day[0], day[1]);
}

/* With A-labels, so that a domain alone does not make the next server need SMTPUTF8. */
static enum err put_domain(struct slice domain, struct buf *out)
{
    SCOPED_ARENA(arena, IDN_ARENA_BYTES);
    if (!utf8_is_ascii(domain)) {
        TRY(domain_name_parse(&arena, domain, DOMAIN_SMTP, &domain));
    }
    return buf_append_slice(out, domain);
}

static enum err make_payload(const struct srs *srs, const char *sender, uint8_t *out_version, struct buf *out)
{
    struct slice domain;
    SCOPED_BUF(unquoted, SRS_ADDRESS_BYTES_MAX);
    TRY(address_split(sender, &unquoted, &domain));
    if (!domain_name_valid(domain, DOMAIN_SMTP_OR_LITERAL)) {
        return ERR_INVAL;
    }
    struct slice local = buf_slice(&unquoted);
    *out_version = '1';
    if (!find_first_hop(&local, &domain)) {
        *out_version = '0';
        TRY(put_day(srs, out));
    }
    TRY(put_domain(domain, out));
    TRY(buf_append_u8(out, '='));
    return buf_append_slice(out, local);
}

static bool local_fits(struct slice local)
{
    return local.n <= MAIL_LOCAL_RFC_BYTES_MAX && utf8_is_ascii(local) && mail_local_is_dot_string(local);
}

static enum err address_make(const struct srs *srs, uint8_t version, struct slice payload, struct slice domain,
                             struct arena *arena, const char **out)
{
    char owner[OWNER_DIGITS_MAX];
    SCOPED_BUF(local, SRS_ADDRESS_BYTES_MAX);
    TRY(buf_printf(&local, "SRS%c=%*s", version, HASH_DIGITS, ""));
    TRY(buf_append_slice(&local, owner_text(srs->owner, owner)));
    TRY(buf_append_u8(&local, '='));
    TRY(buf_append_slice(&local, payload));
    TRY(hash_text(srs->keys->keys[0], buf_slice(&local), (char *)local.base + local.off + HASH_AT));
    if (!srs->without_tokens && !local_fits(buf_slice(&local))) {
        return ERR_LIMIT;
    }
    return address_join(buf_slice(&local), domain, arena, out);
}

enum err srs_address_forward(const struct srs *srs, const char *sender, struct slice domain, struct arena *arena,
                             const char **out)
{
    uint8_t version;
    SCOPED_BUF(payload, SRS_ADDRESS_BYTES_MAX);
    TRY(make_payload(srs, sender, &version, &payload));
    return address_make(srs, version, buf_slice(&payload), domain, arena, out);
}

/* The hashes of addresses are made of texts that begin with a digit, so no token gives one away. */
enum err srs_address_token(const struct srs *srs, const char *sender, char out[SRS_TOKEN_BYTES])
{
    SCOPED_BUF(text, SIZE_MAX / 2);
    TRY(buf_printf(&text, "token %s", sender));
    out[SRS_TOKEN_BYTES - 1] = '\0';
    return mac_digits(srs->keys->keys[0], buf_slice(&text), out, SRS_TOKEN_BYTES - 1);
}

enum err srs_address_of_token(const struct srs *srs, const char *token, struct slice domain, struct arena *arena,
                              const char **out)
{
    SCOPED_BUF(payload, SRS_ADDRESS_BYTES_MAX);
    TRY(put_day(srs, &payload));
    TRY(buf_printf(&payload, "=%s", token));
    return address_make(srs, '0', buf_slice(&payload), domain, arena, out);
}

/* --- reverse --- */

static enum err check_hash(const struct srs *srs, struct slice local)
{
    uint8_t given[HASH_DIGITS];
    if (local.n <= OWNER_AT) {
        return ERR_AUTH;
    }
    for (size_t i = 0; i < HASH_DIGITS; i++) {
        given[i] = ascii_lower(local.p[HASH_AT + i]);
    }
    for (size_t i = 0; i < srs->keys->n_keys; i++) {
        char right[HASH_DIGITS];
        TRY(hash_text(srs->keys->keys[i], local, right));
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

static enum err token_copy(struct slice given, struct arena *arena, const char **out)
{
    char *token = arena_slice_str(arena, given);
    TRY_ALLOC(token);
    for (size_t i = 0; i < given.n; i++) {
        token[i] = (char)ascii_lower(given.p[i]);
    }
    *out = token;
    return OK;
}

enum err srs_address_reverse(const struct srs *srs, const char *recipient, struct arena *arena, const char **out)
{
    struct slice ours;
    SCOPED_BUF(given, SRS_ADDRESS_BYTES_MAX);
    SCOPED_BUF(local, SRS_ADDRESS_BYTES_MAX);
    if (!mail_address_is_srs(slice_str(recipient))) {
        return ERR_NOTFOUND;
    }
    enum err e = address_split(recipient, &given, &ours);
    if (e == ERR_INVAL || e == ERR_LIMIT) {
        return ERR_AUTH;
    }
    TRY(e);
    TRY(check_hash(srs, buf_slice(&given)));
    struct slice rest = slice_sub(buf_slice(&given), OWNER_AT, given.len);
    (void)piece_cut(&rest, '='); /* the owner */
    if (has_tag(buf_slice(&given), "SRS0")) {
        TRY(check_day(srs, piece_cut(&rest, '=')));
    } else {
        TRY(buf_append_str(&local, "SRS0"));
    }
    struct slice domain = piece_cut(&rest, '=');
    if (domain.n == 0) {
        return token_copy(rest, arena, out);
    }
    TRY(buf_append_slice(&local, rest));
    return address_join(buf_slice(&local), domain, arena, out);
}

struct srs_owner srs_address_owner(const char *recipient)
{
    struct slice domain;
    SCOPED_BUF(local, SRS_ADDRESS_BYTES_MAX);
    if (address_split(recipient, &local, &domain) != OK) {
        return (struct srs_owner){0, 0};
    }
    struct slice rest = slice_sub(buf_slice(&local), OWNER_AT, local.len);
    const struct slice text = piece_cut(&rest, '=');
    return (struct srs_owner){.account = number_of_digits(slice_sub(text, SHARD_DIGITS, text.n)),
                              .shard = (uint32_t)number_of_digits(slice_sub(text, 0, SHARD_DIGITS))};
}
