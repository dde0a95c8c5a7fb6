#include "storage/mailbox/spelling.h"

#include "proto/base/scope.h"
#include "proto/message/normal.h"
#include "proto/message/utf8.h"
#include "storage/mailbox/secret.h"

/* NFD takes at most three times the bytes of NFC. */
#define SPELLING_BYTES_MAX (3 * NAME_BYTES_MAX)
#define FORMS_BYTES_MAX (4 * 1024 * 1024)

static bool has_other_forms(struct slice name)
{
    enum utf8_stop stop;
    return name.n <= SPELLING_BYTES_MAX && !utf8_is_ascii(name) && utf8_valid_bytes(name, &stop) == name.n;
}

static enum err copy_name(struct slice name, struct arena *arena, struct slice *out)
{
    const uint8_t *copy = arena_dup(arena, name.p, name.n);
    TRY_ALLOC(copy);
    *out = slice_make(copy, name.n);
    return OK;
}

struct descent {
    const struct store *store;
    struct account_id account;
    struct arena *forms;
    uint32_t node; /* of the last component found */
};

static enum err descend_to(struct descent *d, struct slice part)
{
    struct tree_entry entry;
    if (part.n == 0 || part.n > NAME_COMPONENT_BYTES_MAX) {
        return ERR_NOTFOUND;
    }
    if (d->node == 0 && slice_ieq_str(part, "INBOX")) {
        part = slice_str("INBOX");
    }
    TRY(tree_child(d->store, d->account, d->node, part, &entry));
    d->node = entry.node;
    return OK;
}

/* ERR_NOTFOUND. */
static enum err descend_to_any_form(struct descent *d, struct slice part, struct slice *out_stored)
{
    struct slice tried = part;
    enum err e = descend_to(d, tried);
    for (int form = NORMAL_NFC; e == ERR_NOTFOUND && form <= NORMAL_NFD; form++) {
        TRY(normal_stable(d->forms, part, (enum normal_form)form, &tried));
        e = descend_to(d, tried);
    }
    TRY(e);
    *out_stored = tried;
    return OK;
}

static enum err spell_components(struct descent *d, struct slice rest, struct buf *out)
{
    for (size_t depth = 0; depth < NAME_DEPTH_MAX && rest.n > 0; depth++) {
        size_t slash = slice_find(rest, '/');
        struct slice stored;
        enum err e = descend_to_any_form(d, slice_sub(rest, 0, slash), &stored);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        TRY(buf_append_slice(out, stored));
        TRY(buf_append_slice(out, slice_sub(rest, slash, slash + 1)));
        rest = slice_sub(rest, slash + 1, rest.n);
    }
    return buf_append_slice(out, rest);
}

/* Global scripts, operators and guests use stored names. A folder that they made below INBOX would have the client's
 * name of another one. */
static enum err drop_prefix(const struct store *s, struct account_id a, struct slice *io_name)
{
    struct folder_namespace names = {false, false};
    if (namespace_prefix_bytes((struct folder_namespace){.inbox_prefix = true}, *io_name) > 0) {
        TRY(store_optional(secret_namespace(s, a, &names)));
        *io_name = slice_sub(*io_name, namespace_prefix_bytes(names, *io_name), io_name->n);
    }
    return OK;
}

enum err spelling_find(const struct store *s, struct account_id a, struct slice name, struct arena *arena,
                       struct slice *out)
{
    TRY(drop_prefix(s, a, &name));
    if (!has_other_forms(name)) {
        *out = name;
        return OK;
    }
    SCOPED_ARENA(forms, FORMS_BYTES_MAX);
    SCOPED_BUF(spelled, SPELLING_BYTES_MAX + NAME_BYTES_MAX);
    struct descent d = {.store = s, .account = a, .forms = &forms};
    TRY(spell_components(&d, name, &spelled));
    return copy_name(buf_slice(&spelled), arena, out);
}

enum err spelling_key(struct slice name, struct arena *arena, struct slice *out)
{
    if (!has_other_forms(name)) {
        *out = name;
        return OK;
    }
    SCOPED_ARENA(forms, FORMS_BYTES_MAX);
    TRY(normal_stable(&forms, name, NORMAL_NFC, &name));
    return copy_name(name, arena, out);
}
