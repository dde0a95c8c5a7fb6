#include "deploy/admin/verbs/accounts/share.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

/* These words come first, since each is also made of letters that are rights. */
static const struct {
    const char *word;
    uint32_t rights;
} presets[] = {
    {"read", VERB_RIGHTS_READ},
    {"write", VERB_RIGHTS_WRITE},
    {"all", RIGHTS_ALL},
};

enum err verb_rights_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    uint32_t rights = 0;
    for (size_t i = 0; i < sizeof(presets) / sizeof(presets[0]); i++) {
        if (strcmp(text, presets[i].word) == 0) {
            *out = presets[i].rights;
            return OK;
        }
    }
    if (!rights_parse(slice_str(text), &rights) || rights == 0) {
        return verb_refuse(
            v, p->name,
            CODED("share.bad_rights",
                  "--rights must be `read`, `write`, `all`, or a combination of the RFC 4314 letters `lrswipkxtea`"));
    }
    *out = rights;
    return OK;
}

uint32_t verb_rights(const struct verb *v, uint32_t otherwise)
{
    if (!verb_given(v, "rights")) {
        return otherwise;
    }
    return (uint32_t)verb_number(v, "rights");
}

/* --- users --- */

enum err verb_share_user(struct verb *v, const char *address, struct account_ref *out)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_require(v, FEATURE_SHARES));
    TRY(verb_user_find(v, address, &user));
    *out = (struct account_ref){.id = {user->account}, .shard = {user->shard}};
    if (snprintf(out->name, sizeof(out->name), "%s", user->name) >= (int)sizeof(out->name)) {
        return verb_fail_on(v, ERR_LIMIT, NULL, address,
                            CODED("share.long_address", "the address is too long to be used with shared folders"));
    }
    return OK;
}

enum err verb_share_other_domain(struct verb *v, const char *address, const char **out)
{
    const Pb__ReadResolveResult *r;
    TRY(verb_resolve(v, address, &r));
    *out = r->other_domain;
    return OK;
}

/* While a domain is renamed, the user may be in its other one. */
static enum err local_part_complete(struct verb *v, const char *owner, const char *local, const char **out)
{
    const Pb__ResolvedTarget *user;
    const char *other;
    TRY(verb_share_other_domain(v, owner, &other));
    *out = arena_printf(&v->arena, "%s@%s", local, other);
    if (*out != NULL && (other[0] == '\0' || verb_account_find(v, *out, &user) != OK)) {
        *out = arena_printf(&v->arena, "%s@%s", local, mail_address_domain(owner));
    }
    TRY_ALLOC(*out);
    return OK;
}

enum err verb_share_grantee(struct verb *v, const char *param, const char *owner, const char *given, const char **out)
{
    const Pb__ResolvedTarget *user;
    bool seen;
    if (slice_ieq_str(slice_str(given), GRANTEE_ANYONE_NAME)) {
        *out = GRANTEE_ANYONE_NAME;
        return OK;
    }
    if (!mail_address_has_at(slice_str(given))) {
        TRY(local_part_complete(v, owner, given, &given));
    }
    TRY(verb_in_view(v, given, &seen));
    if (!seen) {
        TRY(verb_scope_require(v, param, given, true));
    }
    TRY(verb_user_find(v, given, &user));
    *out = user->name;
    return OK;
}

/* --- a change --- */

struct share_audit {
    struct verb *verb;
    const struct account_ref *owner;
    const struct share_change *change;
    uint32_t before; /* on the folder itself */
};

static const char *share_words(struct verb *v, const struct share_change *change, uint32_t rights)
{
    char letters[RIGHTS_TEXT_BYTES];
    if (rights == 0 && !change->subtree) {
        return "";
    }
    return arena_printf(&v->arena, "grantee=%s rights=%s %s=%s", change->identifier,
                        rights_format(rights, false, letters), change->subtree ? "subtree" : "mailbox", change->folder);
}

/* Other changes of rights on the way only make room. */
static void share_describe(void *user, const struct backend_request *req)
{
    const struct share_audit *a = user;
    if (req->call.method == METHOD_RIGHTS_SET &&
        ((const Pb__OpRightsSet *)(const void *)req->call.request)->mailbox == a->change->folder) {
        verb_audit(a->verb, a->owner->name, a->before == 0 ? "" : share_words(a->verb, a->change, a->before),
                   share_words(a->verb, a->change, a->change->rights));
    }
}

static enum err rights_before(struct verb *v, struct account_ref *owner, const struct share_change *change,
                              uint32_t *out)
{
    struct share_right *rights;
    size_t n = 0;
    if (!change->subtree) {
        TRY(shares_get(v->backend, owner, change->folder, &v->arena, &rights, &n));
    }
    for (size_t i = 0; i < n; i++) {
        if (strcmp(rights[i].identifier, change->identifier) == 0) {
            *out = rights[i].rights;
        }
    }
    return OK;
}

static enum err share_explain(struct verb *v, const struct account_ref *owner, const struct share_change *change,
                              enum err e)
{
    const char *domain = mail_address_domain(owner->name);
    const bool anyone = strcmp(change->identifier, GRANTEE_ANYONE_NAME) == 0;
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return verb_fail_on(
            v, e, NULL, owner->name,
            CODED("rule_no_folder folder", "the user has no folder '%s' (see `pillarbox ctl user show`)"),
            verb_safe(&v->arena, change->folder));
    }
    if (e == ERR_NOPARENT) {
        return verb_fail_on(v, e, NULL, change->identifier,
                            CODED("share.other_domain domain", "only users of %s can be given rights"), domain);
    }
    if (e == ERR_EXISTS) {
        return verb_fail_on(
            v, e, NULL, owner->name,
            CODED("share.owner", "cannot change the rights of the folder's owner; the owner always has all rights"));
    }
    if (e == ERR_PERM) {
        return verb_fail_on(v, e, NULL, owner->name,
                            CODED("share.renaming", "this user's rename is not finished; repeat the rename first"));
    }
    if (e == ERR_LOCKED) {
        return verb_fail_on(v, e, NULL, domain,
                            CODED("share.anyone_forbidden",
                                  "sharing with `anyone` (all users of the domain) is forbidden in this domain (see "
                                  "`pillarbox ctl share anyone`)"));
    }
    if (e == ERR_LIMIT) {
        return verb_fail_on(
            v, e, NULL, owner->name,
            CODED("share.limit _ grantees rights _",
                  "%sthe user's folders would have more than %u grantees or %u rights%s"),
            anyone ? "too many users share folders with `anyone` (see `pillarbox ctl share anyone`), or  " : "",
            RIGHTS_GRANTEES_MAX, RIGHTS_ROWS_MAX, anyone ? "" : ", or too many users share folders with the grantee");
    }
    return verb_report(v, e, owner->name);
}

enum err verb_share_set(struct verb *v, struct account_ref *owner, const struct share_change *change)
{
    struct share_audit audit = {.verb = v, .owner = owner, .change = change};
    enum err e = rights_before(v, owner, change, &audit.before);
    if (e == OK) {
        verb_audit_each(v, share_describe, &audit);
        e = shares_set(v->backend, owner, change, &v->arena);
        verb_audit_each(v, NULL, NULL);
    }
    return share_explain(v, owner, change, e);
}

enum err verb_share_check(struct verb *v, struct account_ref *owner, const struct share_change *change)
{
    struct share_right *rights;
    size_t n;
    enum err e = OK;
    if (strcmp(change->identifier, owner->name) == 0) {
        e = ERR_EXISTS;
    } else if (change->folder[0] != '\0') {
        e = shares_get(v->backend, owner, change->folder, &v->arena, &rights, &n);
    }
    return share_explain(v, owner, change, e);
}

bool verb_share_covers_inbox(const struct share_change *change)
{
    return change->folder[0] == '\0' || slice_ieq_str(slice_str(change->folder), "INBOX");
}

/* --- rights that a change leaves --- */

static bool share_folder_is_below(const char *folder, const char *parent)
{
    const size_t n = strlen(parent);
    return n == 0 || (strncmp(folder, parent, n) == 0 && folder[n] == '/');
}

enum err verb_share_subfolders_warn(struct verb *v, struct account_ref *owner, const struct share_change *change)
{
    struct share_right *rights;
    size_t n;
    if (change->subtree) {
        return OK;
    }
    TRY(shares_get(v->backend, owner, NULL, &v->arena, &rights, &n));
    for (const struct share_right *r = rights; r < rights + n; r++) {
        if (strcmp(r->identifier, change->identifier) == 0 && (r->rights & ~change->rights) != 0 &&
            share_folder_is_below(r->folder, change->folder)) {
            verb_warn(v,
                      CODED("share.keeps_more address folder",
                            "%s keeps more rights on subfolders such as '%s', because they were not included"),
                      verb_safe(&v->arena, change->identifier), verb_safe(&v->arena, r->folder));
            break;
        }
    }
    return OK;
}

enum err verb_share_anyone_warn(struct verb *v, struct account_ref *owner, const struct share_change *change)
{
    struct share_right *rights;
    size_t n;
    uint32_t owners_max;
    TRY(shares_anyone_limit(v->backend, mail_address_domain(owner->name), &v->arena, &owners_max));
    if (owners_max == 0 || strcmp(change->identifier, GRANTEE_ANYONE_NAME) == 0) {
        return OK;
    }
    TRY(shares_get(v->backend, owner, NULL, &v->arena, &rights, &n));
    for (const struct share_right *r = rights; r < rights + n; r++) {
        const bool changed = strcmp(r->folder, change->folder) == 0 ||
                             (change->subtree && share_folder_is_below(r->folder, change->folder));
        if (changed && r->folder[0] != '\0' && strcmp(r->identifier, GRANTEE_ANYONE_NAME) == 0) {
            verb_warn(
                v,
                CODED("share.keeps_access address folder",
                      "%s keeps access to '%s', which is shared with everybody in the domain, and then has the same "
                      "rights as everybody"),
                verb_safe(&v->arena, change->identifier), verb_safe(&v->arena, r->folder));
            break;
        }
    }
    return OK;
}

/* --- owners who change their domain --- */

enum err verb_share_announce(struct verb *v, const struct account_ref *owner)
{
    const char *domain = mail_address_domain(owner->name);
    enum err e = shares_announce(v->backend, owner, &v->arena);
    if (e == ERR_LIMIT || e == ERR_LOCKED) {
        verb_warn_on(
            v, owner->name,
            CODED("share.anyone_unlisted _",
                  "this user shares folders with `anyone`, but could not be added to the domain's list of users who do "
                  "so. "
                  "As a result, those folders are not listed for other users (see `pillarbox ctl share anyone %s`)"),
            domain);
        return OK;
    }
    if (e == ERR_UNSUPPORTED || e == ERR_NOTFOUND) { /* nobody shares yet; it is being removed */
        return OK;
    }
    return e;
}

enum err verb_share_follow(struct verb *v, const char *old_domain, const char *new_domain)
{
    struct account_ref *owners;
    size_t n;
    enum err e = shares_anyone_owners(v->backend, old_domain, &v->arena, &owners, &n);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    for (size_t i = 0; i < n; i++) {
        if (strcmp(mail_address_domain(owners[i].name), new_domain) == 0) {
            TRY(verb_share_announce(v, &owners[i]));
        }
    }
    return OK;
}

static void unshared_add(struct verb *v, const Pb__FolderRights *folder, struct verb_unshared *u)
{
    char letters[RIGHTS_TEXT_BYTES];
    const size_t n = folder->n_grantees;
    if (n == 0 || n != folder->n_rights || folder->grantees[n - 1] != GRANTEE_ANYONE) {
        return;
    }
    const size_t used = strlen(u->text);
    const size_t room = sizeof(u->text) - used;
    const char *name = folder->name[0] == '\0' ? "(new folders)" : verb_safe(&v->arena, folder->name);
    u->n++;
    if (snprintf(u->text + used, room, "%s%s: %s", used == 0 ? "" : ", ", name,
                 rights_format(folder->rights[n - 1], false, letters)) < (int)room) {
        u->named++;
    } else {
        u->text[used] = '\0';
    }
}

static enum err unshared_read(struct verb *v, const struct account_ref *owner, struct verb_unshared *u)
{
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    req.account = owner->id.v;
    req.scope = PB__READ_RIGHTS__SCOPE__ALL;
    for (;;) {
        const Pb__ReadRightsResult *page = NULL;
        TRY(verb_call(v, owner->shard, owner->id, rpc_rights(&req, &page)));
        for (size_t i = 0; i < page->n_folders; i++) {
            unshared_add(v, page->folders[i], u);
        }
        if (page->next_node <= req.from_node) {
            return OK;
        }
        req.from_node = page->next_node;
    }
}

enum err verb_unshared_find(struct verb *v, const struct account_ref *owner, const char *old_address,
                            struct verb_unshared *out)
{
    *out = (struct verb_unshared){.n = 0};
    if (slice_ieq_str(slice_str(mail_address_domain(old_address)), mail_address_domain(owner->name))) {
        return OK;
    }
    enum err e = unshared_read(v, owner, out);
    if (e == ERR_UNSUPPORTED || e == ERR_NOTFOUND) { /* nobody shares yet; the write will miss the account too */
        return OK;
    }
    TRY(e);
    if (out->n > 0) {
        verb_audit(v, owner->name, arena_printf(&v->arena, "grantee=anyone folders=%zu", out->n), "");
    }
    return OK;
}

void verb_unshared_warn(struct verb *v, const char *address, const struct verb_unshared *u)
{
    char rest[48] = "";
    if (u->n == 0) {
        return;
    }
    if (u->named < u->n) {
        snprintf(rest, sizeof(rest), " and %zu more", u->n - u->named);
    }
    if (verb_is_scoped(v)) {
        verb_warn_on(
            v, address,
            CODED("share.anyone_removed folders _",
                  "the rights granted to `anyone` were removed, because they applied to the user's old domain [%s%s]"),
            u->text, rest);
        return;
    }
    verb_warn_on(
        v, address,
        CODED("share.anyone_removed_hint folders _ _ _",
              "the rights granted to `anyone` were removed, because they applied to the user's old domain [%s%s]; "
              "`pillarbox ctl share add %s anyone FOLDER` shares with the users of %s"),
        u->text, rest, address, mail_address_domain(address));
}

/* --- lists --- */

const struct verb_cell verb_share_cells[] = {
    {"owner", CELL_TEXT, "Email address of the user who owns the folder."},
    {"folder", CELL_TEXT, "Full name of the shared folder. Empty for the rights that new top-level folders inherit."},
    {"grantee", CELL_TEXT, "Who has the rights: a user, or `anyone` for all users of the owner's domain."},
    {"rights", CELL_TEXT, "Access rights, written as the letters of RFC 4314."},
    {NULL},
};

enum err verb_share_rows(struct verb *v, struct account_ref owner, const char *only)
{
    struct share_right *rights;
    size_t n;
    SCOPED_ARENA(arena, v->arena.limit_bytes);
    bool seen; /* a rename can leave rights in another domain, where they do not count */
    TRY(verb_in_view(v, owner.name, &seen));
    if (!seen) {
        return OK;
    }
    owner.actor = NULL;
    TRY(shares_get(v->backend, &owner, NULL, &arena, &rights, &n));
    for (const struct share_right *r = rights; r < rights + n; r++) {
        char letters[RIGHTS_TEXT_BYTES];
        const bool anyone = strcmp(r->identifier, GRANTEE_ANYONE_NAME) == 0;
        TRY(verb_in_view(v, r->identifier, &seen));
        if (anyone || (seen && (only == NULL || strcmp(r->identifier, only) == 0))) {
            VERB_ROW(v, {"owner", .text = owner.name},
                     {"folder", .text = r->folder, .shown = r->folder[0] == '\0' ? "(new folders)" : NULL},
                     {"grantee", .text = r->identifier}, {"rights", .text = rights_format(r->rights, false, letters)});
        }
    }
    return OK;
}
