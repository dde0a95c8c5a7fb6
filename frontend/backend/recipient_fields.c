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

static enum err choose_original_to(const char *address, const char *orcpt, struct arena *arena, const char **out)
{
    char *recorded = NULL;
    if (orcpt[0] != '\0') {
        TRY(orcpt_address(arena, orcpt, &recorded));
    }
    const bool usable = recorded != NULL && mail_address_valid(slice_str(recorded), MAIL_ADDRESS_REMOTE);
    const char *original = with_a_labels(usable ? recorded : address, arena);
    *out = strcmp(original, address) != 0 ? original : NULL;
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

/* Returns the delimiter and the detail if the local part is the account's own. The detail of an alias is omitted,
 * because the account's name with that detail could be another user's address. */
static struct slice own_detail(struct slice local, struct slice name, uint32_t delimiter)
{
    const bool is_own =
        local.n > name.n && local.p[name.n] == delimiter && slice_ieq(slice_sub(local, 0, name.n), name);
    return slice_sub(local, is_own ? name.n : local.n, local.n);
}

enum err recipient_fields_choose(const Pb__ResolvedTarget *t, const char *address, const char *orcpt,
                                 struct arena *arena, struct recipient_fields *out)
{
    const struct mail_address name = mail_address_split_str(t->name);
    const struct slice detail = own_detail(mail_address_split_str(address).local, name.local, t->delimiter);
    struct recipient_fields f = {NULL, NULL};
    TRY(choose_original_to(address, orcpt, arena, &f.original_to));
    if (detail.n > 0 || !utf8_is_ascii(name.domain) || mail_local_scan(name.local) != name.local.n) {
        TRY(spell_delivered_to(t, detail, arena, &f.delivered_to));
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
