#include "deploy/admin/readers/maildir/format/disk_name.h"

#include <limits.h>
#include <stdlib.h>

#include "deploy/admin/readers/maildir/format/lines.h"
#include "frontend/imap_syntax/imap_utf7.h"
#include "proto/base/compare.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/mailbox/name.h"

#define ENCODED_BYTES_MAX (8 * NAME_BYTES_MAX)
#define FS_PATH_BYTES_MAX 2048 /* with the Maildir's own path and a file's name it must fit PATH_MAX */
#define INBOX_PREFIX "INBOX/"

static enum err append_exchanged(struct slice text, uint8_t from, uint8_t to, struct buf *out)
{
    for (size_t i = 0; i < text.n; i++) {
        TRY(buf_append_u8(out, text.p[i] == from ? to : text.p[i]));
    }
    return OK;
}

static enum err keep_text(const struct buf *text, struct arena *arena, const char **out)
{
    const char *copy = arena_slice_str(arena, buf_slice(text));
    TRY_ALLOC(copy);
    *out = copy;
    return OK;
}

/* --- from the disk --- */

static enum err decode_to_stored(struct slice name, uint8_t between, struct folder_namespace ns, struct buf *out)
{
    SCOPED_BUF(encoded, ENCODED_BYTES_MAX);
    TRY(append_exchanged(name, between, '/', &encoded));
    if (ns.inbox_prefix) {
        TRY(buf_append_str(out, INBOX_PREFIX));
    }
    const size_t start = out->len;
    enum err e = imap_utf7_decode(buf_slice(&encoded), out);
    if (e == ERR_INVAL) {
        buf_truncate(out, start);
        e = buf_append_slice(out, buf_slice(&encoded));
    }
    TRY(e);
    buf_consume(out, namespace_prefix_bytes(ns, buf_slice(out)));
    struct name_path path;
    TRY(name_split(buf_slice(out), &path));
    memmove(out->base + out->off, path.part[0].p, path.part[0].n); /* INBOX has one spelling */
    return OK;
}

enum err disk_name_decode(struct slice name, uint8_t between, struct folder_namespace ns, struct arena *arena,
                          const char **out)
{
    if (between != '/' && slice_find(name, '/') < name.n) {
        return ERR_INVAL;
    }
    SCOPED_BUF(stored, ENCODED_BYTES_MAX);
    const enum err e = decode_to_stored(name, between, ns, &stored);
    if (e == ERR_LIMIT) {
        return ERR_INVAL;
    }
    TRY(e);
    return keep_text(&stored, arena, out);
}

static void keep_each_once(struct disk_subscriptions *s)
{
    qsort(s->names, s->n, sizeof(*s->names), compare_strings);
    size_t kept = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (kept == 0 || strcmp(s->names[kept - 1], s->names[i]) != 0) {
            s->names[kept++] = s->names[i];
        }
    }
    s->n = kept;
}

static enum err decode_subscription(struct slice line, uint8_t between, bool by_courier, struct folder_namespace ns,
                                    struct arena *arena, const char **out)
{
    if (slice_ieq_str(line, "INBOX")) {
        *out = "INBOX";
        return OK;
    }
    if (by_courier && !slice_ieq_str(piece_cut(&line, '.'), "INBOX")) {
        return ERR_INVAL;
    }
    return disk_name_decode(line, between, ns, arena, out);
}

enum err disk_name_subscriptions(struct slice text, bool by_courier, struct disk_naming naming, struct arena *arena,
                                 struct disk_subscriptions *out)
{
    struct disk_subscriptions s = {.names = arena_calloc(arena, lines_count(text) + 1, sizeof(*s.names))};
    TRY_ALLOC(s.names);
    uint8_t between = naming.fs ? '/' : '.';
    text = lines_begin(text);
    for (size_t number = 1; text.n > 0; number++) {
        const struct slice line = lines_take(&text);
        if (s.n == 0 && slice_eq_str(slice_trim(line), DISK_NAME_SUBSCRIPTIONS_HEADER)) {
            between = '\t';
        } else if (slice_trim(line).n > 0) {
            const enum err e = decode_subscription(line, between, by_courier, naming.ns, arena, &s.names[s.n]);
            if (e == ERR_INVAL) {
                lines_mark_bad(&s.bad_line, number);
                continue;
            }
            TRY(e);
            s.n++;
        }
    }
    keep_each_once(&s);
    *out = s;
    return OK;
}

/* --- to the disk --- */

bool disk_name_holds_messages(struct slice name)
{
    return slice_eq_str(name, "cur") || slice_eq_str(name, "new") || slice_eq_str(name, "tmp");
}

/* Dovecot refuses these, or a file of the Maildir has the name. */
static bool is_reserved_component(struct slice part, bool first, bool fs)
{
    if (first && part.p[0] == '~') {
        return true;
    }
    const bool is_file = slice_istarts_with(part, "dovecot-") || slice_istarts_with(part, "dovecot.") ||
                         slice_eq_str(part, "maildirfolder") ||
                         (first && (slice_eq_str(part, DISK_NAME_SUBSCRIPTIONS) || slice_eq_str(part, "maildirsize") ||
                                    slice_istarts_with(part, DISK_NAME_MARKER)));
    const bool has_dots = slice_eq_str(part, ".") || slice_istarts_with(part, "..");
    return fs && (is_file || has_dots || disk_name_holds_messages(part));
}

static enum err append_hash(struct slice name, struct buf *out)
{
    return buf_printf(out, "-%08x", (unsigned)hash_stable(name.p, name.n));
}

/* Writes the name in UTF-8 and with "/", as a Maildir can have it. */
static enum err avoid_reserved(struct slice name, bool fs, struct buf *out)
{
    struct name_path path;
    if (name_split(name, &path) != OK) {
        return ERR_INVAL;
    }
    for (bool first = true; name.n > 0; first = false) {
        const struct slice part = piece_cut(&name, '/');
        if (is_reserved_component(part, first, fs)) {
            TRY(buf_printf(out, "_%.*s", (int)part.n, (const char *)part.p));
            TRY(append_hash(part, out));
        } else {
            TRY(buf_append_slice(out, part));
        }
        if (name.n > 0) {
            TRY(buf_append_u8(out, '/'));
        }
    }
    return OK;
}

static bool fits_on_disk(struct slice encoded, bool fs)
{
    if (!fs) {
        return encoded.n < NAME_MAX;
    }
    bool fits = encoded.n <= FS_PATH_BYTES_MAX;
    while (encoded.n > 0) {
        fits &= piece_cut(&encoded, '/').n <= NAME_MAX;
    }
    return fits;
}

static enum err spell(const char *before, const struct buf *name, uint8_t between, struct arena *arena,
                      const char **out)
{
    SCOPED_BUF(text, ENCODED_BYTES_MAX);
    TRY(buf_append_str(&text, before));
    TRY(append_exchanged(buf_slice(name), '/', between, &text));
    return keep_text(&text, arena, out);
}

enum err disk_name_encode(const char *stored, struct disk_naming naming, struct arena *arena, struct disk_name *out)
{
    struct slice name = slice_str(stored);
    if (slice_eq_str(name, "INBOX")) {
        *out = (struct disk_name){.path = "", .subscription = "INBOX", .client = "INBOX"};
        return OK;
    }
    if (naming.ns.inbox_prefix && slice_istarts_with(name, INBOX_PREFIX)) {
        name = slice_sub(name, strlen(INBOX_PREFIX), name.n);
    }
    SCOPED_BUF(usable, ENCODED_BYTES_MAX);
    SCOPED_BUF(encoded, ENCODED_BYTES_MAX);
    TRY(avoid_reserved(name, naming.fs, &usable));
    TRY(imap_utf7_encode(buf_slice(&usable), &encoded));
    if (!fits_on_disk(buf_slice(&encoded), naming.fs)) {
        buf_reset(&usable);
        buf_reset(&encoded);
        TRY(buf_append_str(&usable, "_long"));
        TRY(append_hash(name, &usable));
        TRY(buf_append_slice(&encoded, buf_slice(&usable)));
    }
    struct disk_name n = {.has_dot = slice_find(buf_slice(&usable), '.') < usable.len,
                          .altered = !slice_eq(buf_slice(&usable), name)};
    if (naming.fs) {
        TRY(spell("", &encoded, '/', arena, &n.path));
    } else {
        TRY(spell(".", &encoded, '.', arena, &n.path));
    }
    TRY(spell("", &encoded, '\t', arena, &n.subscription));
    TRY(spell(namespace_prefix(naming.ns), &usable, (uint8_t)namespace_separator(naming.ns)[0], arena, &n.client));
    *out = n;
    return OK;
}
