#include "frontend/backend/recipient_fields.h"

#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/orcpt.h"
#include "proto/message/utf8.h"

#define SPELLING_BYTES_MAX 8192

/* Both fields spell domains with A-labels, so that a domain does not put UTF-8 into an ASCII header. */
static const char *with_a_labels(const char *address, struct arena *arena)
{
    char *ascii;
    if (utf8_is_ascii(mail_address_split_str(address).domain) ||
        mail_address_to_ascii(arena, slice_str(address), &ascii) != OK) {
        return address;
    }
    return ascii;
}

bool recipient_fields_is_caught(const Pb__ReadResolveResult *to)
{
    for (size_t i = 0; i < to->n_aliases; i++) {
        if (to->aliases[i][0] == '@') {
            return true;
        }
    }
    return false;
}

enum err recipient_fields_original_to(const char *address, const char *orcpt, struct arena *arena, const char **out)
{
    char *recorded = NULL;
    if (orcpt[0] != '\0') {
        TRY(orcpt_address(arena, orcpt, &recorded));
    }
    const bool usable = recorded != NULL && mail_address_valid(slice_str(recorded), MAIL_ADDRESS_REMOTE);
    *out = with_a_labels(usable ? recorded : address, arena);
    return OK;
}

static enum err spell_delivered_to(const Pb__ResolvedTarget *t, struct slice detail, struct arena *arena,
                                   const char **out)
{
    SCOPED_ARENA(scratch, SPELLING_BYTES_MAX);
    SCOPED_BUF(local, SPELLING_BYTES_MAX);
    SCOPED_BUF(address, SPELLING_BYTES_MAX);
    const struct mail_address name = mail_address_split_str(with_a_labels(t->name, &scratch));
    TRY(buf_append_slice(&local, name.local));
    TRY(buf_append_slice(&local, detail));
    TRY(mail_address_write(buf_slice(&local), name.domain, MAIL_QUOTE_KEEP_DOTS, &address));
    *out = arena_slice_str(arena, buf_slice(&address));
    TRY_ALLOC(*out);
    return OK;
}

static bool passes_foreign_forward(const Pb__ResolvedTarget *t)
{
    return t->n_via > 0 && !(t->n_via == 1 && t->via[0] == 1 && strcmp(t->alias, t->name) == 0);
}

/* Whether the detail was written behind the account's name, by the sender or in an alias's target. A detail that was
 * passed on from another name is omitted: it may be blind, and with the account's name it could be another user's
 * address. */
static bool detail_is_own(const Pb__ResolvedTarget *t, struct slice local, struct slice detail)
{
    if (local.n >= detail.n && slice_ieq(slice_sub(local, local.n - detail.n, local.n), detail)) {
        return slice_ieq(slice_sub(local, 0, local.n - detail.n), mail_address_split_str(t->name).local);
    }
    return !passes_foreign_forward(t);
}

/* Writes the delimiter and the detail of Delivered-To, if it has any. */
static enum err choose_detail(const Pb__ResolvedTarget *t, const char *address, struct buf *out)
{
    if (t->delimiter == 0) {
        return OK;
    }
    SCOPED_BUF(local, SPELLING_BYTES_MAX);
    TRY(mail_local_unquote(mail_address_split_str(address).local, &local));
    TRY(buf_append_u8(out, (uint8_t)t->delimiter));
    TRY(buf_append_str(out, t->detail));
    if (!detail_is_own(t, buf_slice(&local), buf_slice(out))) {
        buf_reset(out);
    }
    return OK;
}

enum err recipient_fields_choose(const Pb__ResolvedTarget *t, const char *address, const char *orcpt,
                                 struct arena *arena, struct recipient_fields *out)
{
    const struct mail_address name = mail_address_split_str(t->name);
    SCOPED_BUF(detail, SPELLING_BYTES_MAX);
    TRY(choose_detail(t, address, &detail));
    struct recipient_fields f = {NULL, NULL};
    TRY(recipient_fields_original_to(address, orcpt, arena, &f.original_to));
    if (strcmp(f.original_to, address) == 0) {
        f.original_to = NULL;
    }
    if (detail.len > 0 || !utf8_is_ascii(name.domain) || mail_local_scan(name.local) != name.local.n) {
        TRY(spell_delivered_to(t, buf_slice(&detail), arena, &f.delivered_to));
    }
    *out = f;
    return OK;
}

enum err recipient_fields_of_account(const char *name, const char *address, struct arena *arena,
                                     struct recipient_fields *out)
{
    Pb__ResolvedTarget t = PB__RESOLVED_TARGET__INIT;
    t.name = (char *)(uintptr_t)name;
    return recipient_fields_choose(&t, address, "", arena, out);
}

size_t recipient_fields_request_bytes(struct recipient_fields f)
{
    return slice_str(f.original_to).n + slice_str(f.delivered_to).n;
}

static char *text_or_default(const char *text, const char *fallback)
{
    return (char *)(uintptr_t)(text != NULL ? text : fallback);
}

void recipient_fields_fill(struct recipient_fields f, uint16_t offset, Pb__Recipient *io)
{
    io->adds_fields = true;
    io->fields_offset = offset;
    io->original_to = text_or_default(f.original_to, "");
    io->delivered_to = text_or_default(f.delivered_to, "");
}

struct slice recipient_fields_format(struct recipient_fields f, const char *address, const char *account_name,
                                     uint8_t text[DELIVERY_FIELDS_BYTES_MAX])
{
    struct delivery_fields fields;
    delivery_fields_init(&fields, 0, text_or_default(f.original_to, address),
                         text_or_default(f.delivered_to, account_name));
    return delivery_fields_format(&fields, text);
}
