#include "deploy/admin/verbs/sieve/rule_keys.h"

#include <ctype.h>

#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"

#define KEY_BYTES_MAX 8192
/* Converting a label is expensive, so a text with more labels than a real domain has is compared only as written. */
#define LABELS_MAX 10

typedef enum err (*label_converter)(struct arena *a, struct slice label, struct slice *out);

static size_t label_bytes(struct slice text)
{
    size_t n = 0;
    while (n < text.n && (text.p[n] >= 0x80 || text.p[n] == '-' || isalnum(text.p[n]))) {
        n++;
    }
    return n;
}

static bool may_be_domain(struct slice text)
{
    size_t labels = 0;
    for (struct slice rest = text; rest.n > 0; rest = slice_sub(rest, label_bytes(rest) + 1, rest.n)) {
        labels++;
    }
    return text.n <= DOMAIN_BYTES_MAX && labels <= LABELS_MAX && slice_find(text, ' ') == text.n;
}

/* ERR_INVAL: the label has no second spelling. That includes one which IDNA maps to plain ASCII or to nothing, since
 * such a key would match other mail. */
static enum err label_convert(struct arena *a, struct slice label, label_converter convert, struct slice *out)
{
    struct slice ascii;
    if (!idn_is_international(label)) {
        return ERR_INVAL;
    }
    TRY(idn_to_ascii(a, label, &ascii));
    if (!idn_is_international(ascii)) {
        return ERR_INVAL;
    }
    return convert(a, label, out);
}

static enum err label_append(struct arena *a, struct slice label, label_converter convert, struct buf *out)
{
    struct slice converted = label;
    const enum err e = label_convert(a, label, convert, &converted);
    if (e == ERR_INVAL) {
        return buf_append_slice(out, label);
    }
    TRY(e);
    return buf_append_slice(out, converted);
}

/* Adds the first key with each label from `domain_at` on converted, unless that spelling is a key already. The labels
 * are converted one by one, because the text may be a part of a domain, or end with ">". */
static enum err spelling_add(struct arena *a, size_t domain_at, label_converter convert, struct rule_keys *io)
{
    SCOPED_BUF(key, KEY_BYTES_MAX);
    const struct slice text = io->list[0];
    TRY(buf_append_slice(&key, slice_sub(text, 0, domain_at)));
    for (struct slice rest = slice_sub(text, domain_at, text.n); rest.n > 0;) {
        const size_t n = label_bytes(rest);
        TRY(label_append(a, slice_sub(rest, 0, n), convert, &key));
        TRY(buf_append_slice(&key, slice_sub(rest, n, n + 1)));
        rest = slice_sub(rest, n + 1, rest.n);
    }
    for (size_t i = 0; i < io->n; i++) {
        if (slice_ieq(io->list[i], buf_slice(&key))) {
            return OK;
        }
    }
    const char *kept = arena_slice_str(a, buf_slice(&key));
    TRY_ALLOC(kept);
    io->list[io->n++] = slice_str(kept);
    return OK;
}

enum err rule_keys_of_text(struct arena *a, struct slice text, struct rule_keys *out)
{
    struct rule_keys keys = {.list = {text}, .n = 1};
    const struct mail_address parts = mail_address_split(text);
    const struct slice domain = parts.has_at ? parts.domain : text;
    if (may_be_domain(domain)) {
        TRY(spelling_add(a, text.n - domain.n, idn_to_ascii, &keys));
    }
    /* In Unicode, a single label such as "müller" would also match people's names. */
    if (may_be_domain(domain) && (parts.has_at || slice_find(text, '.') < text.n)) {
        TRY(spelling_add(a, text.n - domain.n, idn_to_unicode, &keys));
    }
    *out = keys;
    return OK;
}

enum err rule_keys_add_name_spelling(struct arena *a, struct rule_keys *io)
{
    const size_t n = io->n;
    const size_t bracket = slice_find(io->list[0], '<');
    struct slice name = slice_trim(slice_sub(io->list[0], 0, bracket));
    const char *quote = "\"";
    if (name.n > 2 && name.p[0] == '"' && name.p[name.n - 1] == '"') {
        name = slice_sub(name, 1, name.n - 1);
        quote = "";
    }
    if (bracket == io->list[0].n || name.n == 0 || slice_find(name, '"') < name.n) {
        return OK;
    }
    for (size_t i = 0; i < n; i++) {
        const struct slice rest = slice_sub(io->list[i], slice_find(io->list[i], '<'), io->list[i].n);
        const char *key = arena_printf(a, "%s%.*s%s %.*s", quote, (int)name.n, (const char *)name.p, quote, (int)rest.n,
                                       (const char *)rest.p);
        TRY_ALLOC(key);
        io->list[io->n++] = slice_str(key);
    }
    return OK;
}

enum err rule_keys_of_address(struct arena *a, const char *address, struct rule_keys *out)
{
    SCOPED_BUF(local, KEY_BYTES_MAX);
    SCOPED_BUF(whole, KEY_BYTES_MAX);
    const struct mail_address parts = mail_address_split_str(address);
    if (mail_address_is_whole_domain(address)) {
        return rule_keys_of_text(a, parts.domain, out);
    }
    TRY(mail_local_unquote(parts.local, &local));
    TRY(mail_address_write(buf_slice(&local), parts.domain, MAIL_QUOTE_KEEP_DOTS, &whole));
    const char *kept = arena_slice_str(a, buf_slice(&whole));
    TRY_ALLOC(kept);
    return rule_keys_of_text(a, slice_str(kept), out);
}
