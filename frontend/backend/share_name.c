#include "frontend/backend/share_name.h"

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/shares.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define PREFIX_BYTES_MAX 255 /* as any level of a name */
#define INFO_BYTES_MAX (64 * 1024)

static bool prefix_is_level(struct slice prefix)
{
    enum utf8_stop stop;
    for (size_t i = 0; i < prefix.n; i++) {
        if (prefix.p[i] < ' ' || strchr("/*%\x7f", prefix.p[i]) != NULL) {
            return false;
        }
    }
    return prefix.n > 0 && prefix.n <= PREFIX_BYTES_MAX && utf8_valid_bytes(prefix, &stop) == prefix.n;
}

enum err share_prefix_check(const char *prefix, struct buf *why)
{
    if (prefix_is_level(slice_str(prefix)) && !slice_ieq_str(slice_str(prefix), "INBOX")) {
        return OK;
    }
    return EXPLAIN(why, ERR_INVAL,
                   "imap.shared_prefix must be one level of a folder's name: 1 to 255 bytes of UTF-8 without `/`, `*` "
                   "and `%%`, and not INBOX\n");
}

bool share_prefix_covers(const char *prefix, const char *name)
{
    size_t n = strlen(prefix);
    return strncmp(name, prefix, n) == 0 && (name[n] == '\0' || name[n] == '/');
}

/* A local part may have a "/", so the address ends with the first level that has its domain. */
bool share_name_split(const char *prefix, const char *name, struct share_name *out)
{
    if (!share_prefix_covers(prefix, name)) {
        return false;
    }
    const char *start = name + strlen(prefix);
    for (const char *end = start; *end != '\0';) {
        struct slice level = slice_make(end + 1, strcspn(end + 1, "/"));
        end += 1 + level.n;
        if (mail_address_has_at(level)) {
            out->owner = slice_make(start + 1, (size_t)(end - start) - 1);
            out->folder = end + (*end == '/');
            return true;
        }
    }
    return false;
}

/* A name that is only a parent counts too. */
static enum err user_has_folder(struct backend *b, struct account_ref *user, struct slice name, bool *out)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    SCOPED_ARENA(arena, INFO_BYTES_MAX);
    SCOPED_REPLY(reply);
    req.account = user->id.v;
    req.name = arena_slice_str(&arena, name);
    if (req.name == NULL) {
        return ERR_LIMIT;
    }
    enum err e = backend_account_call(b, user, rpc_mailboxes(&req, NULL), slice_make(NULL, 0), &arena, &reply);
    *out = e == OK;
    if (e == ERR_NOTFOUND || e == ERR_LIMIT || e == ERR_INVAL) { /* with its prefix a share's name may be too deep */
        return OK;
    }
    return e;
}

static enum err owner_find(struct backend *b, const struct account_ref *user, const struct share_name *name,
                           struct arena *arena, struct account_ref **out)
{
    if (name->folder[0] == '\0') {
        return ERR_NOTFOUND;
    }
    struct account_ref *owner = arena_alloc(arena, sizeof(*owner));
    TRY_ALLOC(owner);
    TRY(shares_owner(b, user, name->owner, arena, owner));
    if (owner->id.v == user->id.v) {
        return ERR_NOTFOUND;
    }
    *out = owner;
    return OK;
}

enum err share_name_locate(struct backend *b, struct account_ref *user, const char *prefix, const char *name,
                           struct arena *arena, struct account_ref **out_account, const char **out_folder)
{
    struct share_name parts;
    bool own = true;
    if (share_name_split(prefix, name, &parts) && backend_has(b, FEATURE_SHARES)) {
        TRY(user_has_folder(b, user, slice_str(name), &own));
    }
    if (own) {
        *out_account = user;
        *out_folder = name;
        return OK;
    }
    TRY(owner_find(b, user, &parts, arena, out_account));
    *out_folder = parts.folder;
    return OK;
}

enum err share_name_locate_new(struct backend *b, struct account_ref *user, const char *prefix, const char *name,
                               struct arena *arena, struct account_ref **out_account, const char **out_folder)
{
    struct share_name parts;
    bool own = false;
    if (share_name_split(prefix, name, &parts)) {
        struct slice parent = slice_make(name, (size_t)(strrchr(name, '/') - name));
        if (parent.n > strlen(prefix)) {
            TRY(user_has_folder(b, user, parent, &own));
        }
    }
    if (own) {
        *out_account = user;
        *out_folder = name;
        return OK;
    }
    return share_name_locate(b, user, prefix, name, arena, out_account, out_folder);
}

enum err share_name_locate_alias(struct backend *b, const struct account_ref *user, const char *prefix,
                                 const char *name, struct arena *arena, struct account_ref **out_account,
                                 const char **out_folder)
{
    struct share_name parts;
    const Pb__ReadResolveResult *found;
    if (!share_name_split(prefix, name, &parts)) {
        return ERR_NOTFOUND;
    }
    enum err e = backend_resolve_with(b, parts.owner, RESOLVE_FRESH, arena, &found);
    if (e == ERR_INVAL || e == ERR_LIMIT) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    if (found->n_targets != 1 || found->n_aliases == 0 || mail_address_is_whole_domain(found->aliases[0])) {
        return ERR_NOTFOUND;
    }
    parts.owner = slice_str(found->targets[0]->name);
    TRY(owner_find(b, user, &parts, arena, out_account));
    *out_folder = parts.folder;
    return OK;
}
