/* Chooses the user's address among those in a row of a staff list, and collects the others as aliases. */
#include <ctype.h>

#include "deploy/admin/account_files/reader.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

/* Microsoft gives each organisation a domain below this one. Mail for it can never arrive elsewhere. */
#define MICROSOFT_SUFFIX ".onmicrosoft.com"
/* Entra writes a list as a JSON array, and PowerShell writes it in braces. */
#define LIST_SEPARATORS " \t\n,;|\"[]{}"
#define TYPE_BYTES_MAX 16
/* Each short alias repeats the domain, so this bounds the cell of aliases and the domain together. */
#define COMPLETED_BYTES_MAX 512

static bool is_microsoft_address(struct slice address)
{
    const size_t n = strlen(MICROSOFT_SUFFIX);
    return address.n > n && slice_ieq_str(slice_sub(address, address.n - n, address.n), MICROSOFT_SUFFIX);
}

/* Returns the address, or the empty text for one of Microsoft's own. */
static struct slice unless_microsoft(struct slice address)
{
    if (is_microsoft_address(address)) {
        return slice_str("");
    }
    return address;
}

/* Removes what mail programs and hyperlinks put around an address: "Ann <ann@example.test>", "mailto:" or "smtp:". */
static struct slice address_unwrap(struct slice text)
{
    const size_t bracket = slice_find(text, '<');
    if (bracket < text.n && slice_find(text, '>') == text.n - 1) {
        text = slice_sub(text, bracket + 1, text.n - 1);
    }
    if (slice_istarts_with(text, "mailto:") || slice_istarts_with(text, "smtp:")) {
        return slice_sub(text, slice_find(text, ':') + 1, text.n);
    }
    return text;
}

/* Unwraps a text that has exactly one address, and returns any other text as it is. */
static struct slice single_address_unwrap(struct slice text)
{
    if (!mail_address_has_at(text) || mail_address_has_at(mail_address_split(text).local)) {
        return text;
    }
    return address_unwrap(text);
}

/* --- lists of addresses --- */

/* Whether the text begins with the type of a proxy address, such as "smtp:" or "X500:". */
static bool begins_with_type(struct slice text)
{
    size_t n = 0;
    while (n < text.n && n < TYPE_BYTES_MAX && isalnum(text.p[n])) {
        n++;
    }
    return n > 0 && n < text.n && text.p[n] == ':';
}

/* Removes the next item from the list, and returns it. It may be empty. Microsoft 365 separates items with "+", which
 * a local part may contain too. */
static struct slice list_item_cut(struct slice *io_list)
{
    const struct slice list = *io_list;
    bool in_domain = false;
    size_t n = 0;
    for (; n < list.n && strchr(LIST_SEPARATORS, list.p[n]) == NULL; n++) {
        if (list.p[n] == '+' && (in_domain || begins_with_type(slice_sub(list, n + 1, list.n)))) {
            break;
        }
        in_domain = in_domain || list.p[n] == '@';
    }
    *io_list = slice_sub(list, n + 1, list.n);
    return import_trim(slice_sub(list, 0, n));
}

static enum err alias_append(struct slice address, struct buf *out)
{
    if (address.n == 0 || is_microsoft_address(address)) {
        return OK;
    }
    TRY(buf_append_slice(out, address));
    return buf_append_u8(out, ' ');
}

/* Appends the mail addresses among Microsoft's proxy addresses, which also have the types SIP, SPO and X500. "SMTP:" in
 * capitals marks the primary address. *out_primary is empty if there is none. */
static enum err proxies_append(struct slice list, struct buf *out, struct slice *out_primary)
{
    const bool typed = slice_find(list, ':') < list.n;
    struct slice primary = slice_str("");
    while (list.n > 0) {
        const struct slice item = list_item_cut(&list);
        if (slice_istarts_with(item, "smtp:") || (!typed && mail_address_has_at(item))) {
            TRY(alias_append(address_unwrap(item), out));
        }
        if (slice_eq_str(slice_sub(item, 0, strlen("SMTP:")), "SMTP:")) {
            primary = address_unwrap(item);
        }
    }
    *out_primary = primary;
    return OK;
}

/* Returns the domain for an alias without one, such as "sales". It is empty if the row has a domain cell or the import
 * has --domain, because that domain is appended later. */
static struct slice alias_default_domain(const struct import_set *s, const struct import_row *r)
{
    const struct mail_address own = mail_address_split(r->cells[FIELD_ADDRESS]);
    if (!own.has_at || r->cells[FIELD_ALIASES].n + own.domain.n > COMPLETED_BYTES_MAX || s->options.domain != NULL ||
        r->cells[FIELD_DOMAIN].n > 0) {
        return slice_str("");
    }
    return own.domain;
}

/* Appends the aliases in one part of the cell. A name without a domain is no alias in two exports: beside proxy
 * addresses it is Exchange's nickname, and beside whole addresses a number is their count. The words of a remark, and a
 * spreadsheet's error such as "#REF!", get no domain, so that they are refused. */
static enum err alias_part_append(const struct import_row *r, struct slice part, struct slice domain,
                                  bool has_addresses, struct buf *out)
{
    const bool completes = domain.n > 0 && import_find_any(part, " @#") == part.n;
    while (part.n > 0) {
        const struct slice item = list_item_cut(&part);
        uint64_t count;
        const bool is_nickname = r->cells[FIELD_PROXIES].n > 0 && !mail_address_has_at(item);
        const bool is_count = has_addresses && slice_u64(item, &count) == OK;
        if (is_nickname || is_count || import_staff_says_none(item)) {
            continue;
        }
        if (completes) {
            TRY(buf_printf(out, "%.*s@%.*s ", (int)item.n, (const char *)item.p, (int)domain.n,
                           (const char *)domain.p));
        } else {
            TRY(alias_append(address_unwrap(item), out));
        }
    }
    return OK;
}

static enum err alias_cell_append(const struct import_set *s, const struct import_row *r, struct buf *out)
{
    struct slice list = r->cells[FIELD_ALIASES];
    struct slice domain = alias_default_domain(s, r);
    const bool has_addresses = mail_address_has_at(list);
    if (slice_find(list, '<') < list.n) { /* In "Smith, Ann <ann@example.test>", the first word is no alias. */
        domain.n = 0;
    }
    while (list.n > 0) {
        const size_t n = import_find_any(list, "\t\n,;|");
        const struct slice part = single_address_unwrap(import_trim(slice_sub(list, 0, n)));
        TRY(alias_part_append(r, part, domain, has_addresses, out));
        list = slice_sub(list, n + 1, list.n);
    }
    return OK;
}

/* --- the row --- */

/* Returns the row's login. The cell "Username" is emptied, unless it is to be checked against the cell of the address.
 */
static struct slice login_take(struct import_row *io)
{
    const struct slice user = io->cells[FIELD_USER];
    if (!mail_address_has_at(user)) {
        return io->cells[FIELD_PRINCIPAL];
    }
    if (is_microsoft_address(user) || io->cells[FIELD_PROXIES].n > 0 || io->cells[FIELD_ADDRESS].n == 0) {
        io->cells[FIELD_USER].n = 0;
    }
    return user;
}

/* Microsoft 365 also delivers mail for the login. A login in another domain is often an internal name. */
static enum err login_append(struct slice login, struct slice address, struct buf *out)
{
    const struct mail_address parts = mail_address_split(login);
    if (!parts.has_at || !slice_ieq(parts.domain, mail_address_split(address).domain) || slice_ieq(login, address)) {
        return OK;
    }
    return alias_append(login, out);
}

static enum err cell_keep(struct import_set *s, struct slice text, struct slice *out)
{
    const char *copy = arena_slice_str(&s->scratch, text);
    TRY_ALLOC(copy);
    *out = import_trim(slice_str(copy));
    return OK;
}

enum err import_staff_addresses_choose(struct import_set *s, struct import_row *io, struct slice *out_microsoft)
{
    SCOPED_BUF(aliases, IMPORT_FILE_BYTES_MAX);
    struct slice *cells = io->cells;
    struct slice primary;
    const struct slice given = address_unwrap(cells[FIELD_ADDRESS]);
    const struct slice login = login_take(io);
    TRY(proxies_append(cells[FIELD_PROXIES], &aliases, &primary));
    struct slice proxies = buf_slice(&aliases);
    struct slice address = import_or(unless_microsoft(given), unless_microsoft(primary));
    address = import_or(address, import_or(unless_microsoft(login), list_item_cut(&proxies)));
    TRY(cell_keep(s, address, &cells[FIELD_ADDRESS]));
    TRY(alias_cell_append(s, io, &aliases));
    TRY(login_append(login, cells[FIELD_ADDRESS], &aliases));
    TRY(cell_keep(s, buf_slice(&aliases), &cells[FIELD_ALIASES]));
    cells[FIELD_PRIVATE] = single_address_unwrap(cells[FIELD_PRIVATE]);
    cells[FIELD_SECONDARY] = single_address_unwrap(cells[FIELD_SECONDARY]);
    cells[FIELD_FORWARD] = single_address_unwrap(cells[FIELD_FORWARD]);
    *out_microsoft = slice_str("");
    if (cells[FIELD_ADDRESS].n == 0) {
        *out_microsoft = import_or(given, import_or(primary, login));
    }
    return OK;
}
