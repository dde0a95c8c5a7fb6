#include "frontend/sieve/mail/mail_address.h"

#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "proto/message/address.h"
#include "proto/message/mail_address.h"

/* --- packed lists ---
 * An address is the lengths of `all`, `local` and `domain` as varints, then `all` and `local`. */

static enum err address_pack(struct slice all, struct slice local, size_t domain_bytes, struct buf *out)
{
    uint8_t lengths[3 * VARINT_BYTES_MAX];
    size_t n = varint_put(lengths, all.n);
    n += varint_put(lengths + n, local.n);
    n += varint_put(lengths + n, domain_bytes);
    TRY(buf_append(out, lengths, n));
    TRY(buf_append_slice(out, all));
    return buf_append_slice(out, local);
}

static enum err broken_address_write(const struct msg_address *a, struct buf *out)
{
    if (!a->has_angle) {
        return buf_append_slice(out, msg_text_slice(&a->phrase));
    }
    TRY(buf_append_slice(out, msg_text_slice(&a->mailbox)));
    if (a->has_at) {
        TRY(buf_append_u8(out, '@'));
    }
    return buf_append_slice(out, msg_text_slice(&a->host));
}

static enum err mailbox_pack(const struct msg_address *a, struct buf *all, struct buf *out)
{
    struct slice local = msg_text_slice(&a->mailbox);
    struct slice domain = msg_text_slice(&a->host);
    buf_reset(all);
    if (local.n == 0 || domain.n == 0 || mail_address_has_at(domain)) {
        TRY(broken_address_write(a, all));
        return address_pack(buf_slice(all), slice_str(""), 0, out);
    }
    TRY(mail_address_write(local, domain, MAIL_QUOTE_KEEP_DOTS, all));
    return address_pack(buf_slice(all), local, domain.n, out);
}

enum err sieve_mail_addresses_pack(struct slice value, struct buf *out)
{
    SCOPED_BUF(memory, SIZE_MAX / 4);
    SCOPED_BUF(all, SIZE_MAX / 4);
    uint8_t *texts;
    TRY(buf_reserve(&memory, MSG_ADDRESS_TEXTS * (value.n + 1), &texts));
    struct msg_address a;
    msg_address_init(&a, texts, value.n + 1);
    struct msg_lex lex = msg_lex_make(value);
    while (msg_address_next(&lex, &a)) {
        TRY(mailbox_pack(&a, &all, out));
    }
    return OK;
}

bool sieve_mail_address_next(struct sieve_mail_addresses *list, struct sieve_mail_address *out)
{
    if (list->rest.n == 0) {
        return false;
    }
    struct reader in = reader_make(list->rest);
    size_t all_bytes = reader_varint(&in);
    size_t local_bytes = reader_varint(&in);
    size_t domain_bytes = reader_varint(&in);
    out->all = reader_bytes(&in, all_bytes);
    out->local = reader_bytes(&in, local_bytes);
    out->domain = slice_sub(out->all, all_bytes - domain_bytes, all_bytes);
    out->valid = domain_bytes > 0;
    list->rest = slice_sub(list->rest, list->rest.n - reader_left(&in), list->rest.n);
    return true;
}
