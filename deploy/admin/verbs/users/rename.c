#include "deploy/admin/verbs/users/rename.h"

#include <stdio.h>
#include <string.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/walk.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/source.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/tokens/moves.h"
#include "deploy/admin/verbs/accounts/uidvalidity_floor.h"
#include "proto/message/mail_address.h"
#include "proto/base/scope.h"

/* --- names --- */

static enum err name_fold(struct arena *a, const char *address, char out[DIR_ADDRESS_BYTES_MAX + 1])
{
    struct dir_name n;
    TRY(dir_name_parse_alias(a, slice_str(address), &n));
    int bytes = snprintf(out, DIR_ADDRESS_BYTES_MAX + 1, "%.*s@%.*s", (int)n.local.n, (const char *)n.local.p,
                         (int)n.domain.n, (const char *)n.domain.p);
    if (bytes > DIR_ADDRESS_BYTES_MAX) {
        return ERR_INVAL;
    }
    return OK;
}

enum err verb_rename_init(struct verb *v, const char *from, const char *to, struct verb_rename *io)
{
    TRY(name_fold(&v->arena, from, io->from));
    return name_fold(&v->arena, to, io->to);
}

/* Whether the first `local` bytes of the address, at its domain, are the old name. */
static bool is_old_name(struct verb *v, const struct verb_rename *r, const char *address, size_t local)
{
    char folded[DIR_ADDRESS_BYTES_MAX + 1];
    SCOPED_ARENA(scratch, v->arena.limit_bytes); /* This runs for each target of a list. */
    const char *name = arena_printf(&scratch, "%.*s@%s", (int)local, address, mail_address_domain(address));
    return name != NULL && name_fold(&scratch, name, folded) == OK &&
           mail_address_same(&scratch, slice_str(folded), slice_str(r->from));
}

/* The user or alias that takes an address's mail first; "" if there is none. */
static const char *owner_of(const Pb__ReadResolveResult *found)
{
    if (found->n_aliases > 0) {
        return found->aliases[0];
    }
    return found->n_targets > 0 ? found->targets[0]->name : "";
}

/* The new name, with what the address has behind the first `replaced` bytes of its local part. */
static enum err address_make(struct verb *v, const struct verb_rename *r, const char *address, size_t replaced,
                             const char **out)
{
    const char *rest = address + replaced;
    *out = arena_printf(&v->arena, "%.*s%.*s@%s", (int)mail_address_split_str(r->to).local.n, r->to,
                        (int)mail_address_split_str(rest).local.n, rest, mail_address_domain(r->to));
    TRY_ALLOC(*out);
    return OK;
}

/* "user+folder@" is the user's, unless somebody has a longer name in it. The folder is left out if the new address
 * would not be the user's with it. at: where the old name ends. */
static enum err detail_follow(struct verb *v, const struct verb_rename *r, const char *address, size_t at,
                              const char **out)
{
    struct detail_delimiters delimiters;
    const Pb__ReadResolveResult *found;
    TRY(verb_delimiters(v, &delimiters));
    if (!detail_begins_at(&delimiters, mail_address_split_str(address).local, at)) {
        return OK;
    }
    TRY(verb_resolve(v, address, &found));
    if (found->name_bytes > at) {
        return OK;
    }
    if (found->name_bytes == 0 && strchr(owner_of(found), DETAIL_USUAL_DELIMITER) != NULL) { /* an older node */
        return OK;
    }
    TRY(address_make(v, r, address, at, out));
    TRY(verb_resolve(v, *out, &found));
    if (strcmp(owner_of(found), r->to) != 0) {
        *out = r->to;
    }
    return OK;
}

/* Where the name would end if the local part began with it. Folding may change the length of its letters, but leaves
 * the characters that can be delimiters. */
static size_t name_end(struct slice local, struct slice name)
{
    size_t at = detail_find_possible(local);
    for (size_t i = detail_find_possible(name); i < name.n && at < local.n; i = detail_find_possible(name)) {
        name = slice_sub(name, i + 1, name.n);
        at += 1 + detail_find_possible(slice_sub(local, at + 1, local.n));
    }
    return at;
}

enum err verb_rename_address(struct verb *v, const struct verb_rename *r, const char *address, const char **out)
{
    struct mail_address parts = mail_address_split_str(address);
    size_t at = name_end(parts.local, mail_address_split_str(r->from).local);
    /* Bytes of the local part. */
    size_t replaced = !parts.has_at || mail_address_is_whole_domain(r->from) ? 0 : parts.local.n;
    *out = address;
    if (parts.has_at && is_old_name(v, r, address, replaced)) {
        return address_make(v, r, address, replaced, out);
    }
    if (at < replaced && is_old_name(v, r, address, at)) {
        return detail_follow(v, r, address, at, out);
    }
    return OK;
}

bool verb_rename_leads_to(struct verb *v, const struct verb_targets *alias, const char *address)
{
    return alias->n == 1 && verb_targets_find(v, alias, address) == 0;
}

/* --- accounts that a source serves --- */

static enum err source_refuse(struct verb *v, const char *name, const char *source)
{
    if (verb_is_scoped(v)) {
        return verb_fail(v, ERR_LOCKED, NULL,
                         CODED("user.moving address", "%s cannot be renamed while its mail is being migrated"),
                         verb_safe(&v->arena, name));
    }
    return verb_fail(
        v, ERR_LOCKED, NULL,
        CODED("user.rename_remote source address",
              "the old server (source %s) still has the mail of %s, and stores it under this address; rename "
              "the user after you have finished the migration with `pillarbox ctl account switch`"),
        source, verb_safe(&v->arena, name));
}

enum err verb_rename_check_user(struct verb *v, const char *name, struct shard_id shard, struct account_id account)
{
    const Pb__ReadAccountResult *row;
    bool any = false;
    TRY(verb_sources_exist(v, &any));
    if (!any) {
        return OK;
    }
    TRY(verb_account_read(v, shard, account, &row));
    if (row->remote != NULL && (row->remote->remote || row->remote->frozen) && row->remote->source[0] != '\0') {
        return source_refuse(v, name, row->remote->source);
    }
    return OK;
}

static enum err source_user_refuse(struct verb *v, const struct verb_user *u, void *user)
{
    (void)user;
    if (u->needed_source[0] != '\0') {
        return source_refuse(v, u->name, u->needed_source);
    }
    return OK;
}

enum err verb_rename_check_domain(struct verb *v, const char *domain)
{
    bool any = false;
    TRY(verb_sources_exist(v, &any));
    if (!any) {
        return OK;
    }
    return verb_users_walk(v, domain, source_user_refuse, NULL);
}

/* --- pending domains --- */

static enum err is_pending(struct verb *v, const char *name, bool *out)
{
    const Pb__HostedDomain *domain = NULL;
    TRY(store_optional(verb_domain_owner(v, name, &domain)));
    *out = domain != NULL && verb_domain_is_pending(domain);
    return OK;
}

static bool share_domain(const char *a, const char *b)
{
    return strcmp(mail_address_domain(a), mail_address_domain(b)) == 0;
}

/* To another customer an address in a pending domain is one elsewhere. So its alias or grant does not follow from
 * there, nor to there while the old address works. ERR_NOTFOUND: that holds for the alias or user of this name. */
static enum err referrer_check(struct verb *v, const struct verb_rename *r, const char *name)
{
    struct verb_move owners;
    bool pending = false;
    if (share_domain(name, r->from) || strcmp(name, r->to) == 0 ||
        (mail_address_is_whole_domain(r->to) && share_domain(name, r->to))) {
        return OK;
    }
    TRY(is_pending(v, r->from, &pending));
    if (!pending && r->keep_old) {
        TRY(is_pending(v, r->to, &pending));
    }
    if (!pending) {
        return OK;
    }
    TRY(verb_move_between(v, name, r->from, &owners));
    return owners.from != 0 && owners.from == owners.to ? OK : ERR_NOTFOUND;
}

/* --- the user --- */

/* The quota is for a tenant's sum: the old domain may have no reservation of it. */
enum err verb_rename_in_directory(struct verb *v, const struct verb_rename *r, struct shard_id shard,
                                  struct account_id account)
{
    static const Pb__ReadAccountResult none = PB__READ_ACCOUNT_RESULT__INIT;
    const Pb__ReadAccountResult *row = &none;
    Pb__OpDirAccountRename op = PB__OP_DIR_ACCOUNT_RENAME__INIT;
    TRY(store_optional(verb_account_read(v, shard, account, &row)));
    op.from = (char *)(uintptr_t)r->from;
    op.to = (char *)(uintptr_t)r->to;
    op.account = account.v;
    op.quota_bytes = row->quota_bytes;
    op.alias_goes = !r->keep_old;
    op.same_owner = !verb_move_allowed(v);
    op.with_domain = r->of_domain != NULL;
    op.vacates = r->vacates;
    op.replaces_alias = r->replaces_alias;
    verb_audit(v, r->from, arena_printf(&v->arena, "name=%s", r->from), arena_printf(&v->arena, "name=%s", r->to));
    return verb_exchange(v, &(struct verb_exchange){.call = rpc_dir_account_rename(&op)});
}

enum err verb_rename_in_shard(struct verb *v, const char *name, Pb__DomainRename *of_domain, struct shard_id shard,
                              struct account_id account, struct verb_unshared *out)
{
    struct account_ref owner = {.id = account, .shard = shard};
    struct verb_unshared unshared;
    const Pb__ReadAccountResult *row;
    Pb__OpAccountRename op = PB__OP_ACCOUNT_RENAME__INIT;
    struct verb_exchange x = {.shard = shard, .account = account, .call = rpc_account_rename(&op)};
    *out = (struct verb_unshared){.n = 0};
    enum err e = verb_account_read(v, shard, account, &row);
    if (e == ERR_NOTFOUND) { /* only its name is there: `user add` or `user remove` was cut short */
        return OK;
    }
    TRY(e);
    if (verb_name_same(v, row->name, name)) {
        return OK;
    }
    op.account = account.v;
    op.name = (char *)(uintptr_t)name;
    op.domain_rename = of_domain;
    snprintf(owner.name, sizeof(owner.name), "%s", name);
    TRY(verb_unshared_find(v, &owner, row->name, &unshared));
    TRY(verb_uidvalidity_floor_get(v, name, account, &op.uidvalidity_floor));
    TRY(verb_uidvalidity_floor_put(v, account, row));
    TRY(verb_exchange(v, &x));
    *out = unshared;
    return OK;
}

enum err verb_rename_with_domain(struct verb *v, const struct verb_rename *r, struct shard_id shard,
                                 struct account_id account)
{
    const Pb__ReadAccountResult *row;
    Pb__OpAccountRename op = PB__OP_ACCOUNT_RENAME__INIT;
    const struct verb_exchange x = {
        .shard = shard, .account = account, .call = rpc_account_rename(&op), .needs = FEATURE_SHARES};
    enum err e = verb_account_read(v, shard, account, &row);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    /* It has moved already, or its own rename from a third domain was cut short. */
    if (!slice_ieq_str(slice_str(mail_address_domain(row->name)), mail_address_domain(r->from))) {
        return OK;
    }
    op.account = account.v;
    op.name = (char *)(uintptr_t)r->to;
    op.domain_rename = r->of_domain;
    const struct slice local = mail_address_split(slice_str(row->name)).local;
    const char *address = arena_printf(&v->arena, "%.*s%s", (int)local.n, (const char *)local.p, r->to);
    TRY_ALLOC(address);
    TRY(verb_uidvalidity_floor_get(v, address, account, &op.uidvalidity_floor));
    TRY(verb_uidvalidity_floor_put(v, account, row));
    return verb_exchange(v, &x);
}

/* --- what refers to it --- */

bool verb_renames_aside(const struct verb *v)
{
    return !verb_is_scoped(v) && verb_principal(v)->scope != NULL;
}

static enum err rename_targets_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made,
                                    void *user)
{
    for (size_t i = 0; i < old->n; i++) {
        const char *target;
        TRY(verb_rename_address(v, user, old->list[i], &target));
        TRY(verb_targets_add(v, made, target));
    }
    return OK;
}

static enum err alias_follow(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    for (size_t i = 0; i < item->n_targets; i++) {
        const char *target;
        TRY(verb_rename_address(v, user, item->targets[i], &target));
        /* The domain has moved into its alias domain. */
        if (mail_address_is_whole_domain(target) && verb_name_same(v, target, item->name)) {
            return verb_alias_replace(v, item->name, &(struct verb_targets){.n = 0}, NULL);
        }
        if (target != item->targets[i]) {
            enum err e = referrer_check(v, user, item->name);
            return e == OK ? verb_alias_follow(v, item->name, rename_targets_edit, user) : store_optional(e);
        }
    }
    return OK;
}

/* A route names a domain without the "@". */
static enum err sender_renamed(struct verb *v, const struct verb_rename *r, const char *sender, const char **out)
{
    if (mail_address_has_at(slice_str(sender))) {
        return verb_rename_address(v, r, sender, out);
    }
    const char *domain = arena_printf(&v->arena, "@%s", sender);
    TRY_ALLOC(domain);
    TRY(verb_rename_address(v, r, domain, out));
    *out = *out == domain ? sender : *out + 1;
    return OK;
}

/* A user's grants, or the senders of a route. */
static struct verb_targets senders_of(const Pb__Setting *s)
{
    if (s->identities != NULL) {
        return (struct verb_targets){s->identities->grants, s->identities->n_grants};
    }
    if (s->route != NULL) {
        return (struct verb_targets){s->route->from, s->route->n_from};
    }
    return (struct verb_targets){.n = 0};
}

/* While the old address is an alias people go on sending with it, so it stays in the list beside the new one.
 * A right for a whole domain does not follow a merge, because it would then cover the other domain's users.
 * ERR_NOTFOUND: nothing changes. */
static enum err senders_renamed(struct verb *v, const struct verb_rename *r, const Pb__Setting *setting,
                                struct verb_targets *out)
{
    const struct verb_targets listed = senders_of(setting);
    const struct verb_targets *old = &listed;
    struct verb_targets made = {.list = arena_calloc(&v->arena, 2 * old->n + 1, sizeof(char *))};
    bool changed = false;
    TRY_ALLOC(made.list);
    for (size_t i = 0; i < old->n; i++) {
        const char *sender;
        TRY(sender_renamed(v, r, old->list[i], &sender));
        bool stays = sender == old->list[i] || r->keep_old;
        bool widens = r->merges && setting->identities != NULL && mail_address_is_whole_domain(sender);
        bool comes = sender != old->list[i] && !widens && verb_targets_find(v, old, sender) == old->n;
        if (stays) {
            made.list[made.n++] = old->list[i];
        }
        if (comes) {
            made.list[made.n++] = (char *)(uintptr_t)sender;
        }
        changed = changed || comes || !stays;
    }
    if (!changed) {
        return ERR_NOTFOUND;
    }
    *out = made;
    return OK;
}

static enum err senders_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__Setting *s = op->setting;
    struct verb_targets old = senders_of(s);
    struct verb_targets made;
    TRY(senders_renamed(v, user, s, &made));
    TRY(verb_audit_follower(v, s, verb_targets_text(v, &old), verb_targets_text(v, &made)));
    if (s->identities != NULL) {
        s->identities->grants = made.list;
        s->identities->n_grants = made.n;
        op->remove = made.n == 0;
    } else {
        s->route->from = made.list;
        s->route->n_from = made.n;
    }
    return OK;
}

/* ERR_NOTFOUND: the name leaves a tenant or goes aside, and the grant's holder would send as another customer. */
static enum err holder_check(struct verb *v, const struct verb_rename *r, const char *holder)
{
    struct verb_move name;
    struct verb_move grant;
    TRY(verb_move_between(v, r->from, r->to, &name));
    if (name.from == 0 || (name.from == name.to && !verb_renames_aside(v))) {
        return OK;
    }
    TRY(verb_move_between(v, holder, r->to, &grant));
    if (grant.from != grant.to) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err setting_rewrite(struct verb *v, const Pb__Setting *setting, void *rename)
{
    const struct verb_rename *r = rename;
    struct verb_targets listed = senders_of(setting);
    bool in_view = false;
    if (r->merges && setting->identities != NULL && verb_targets_find(v, &listed, r->from) < listed.n) {
        TRY(verb_in_view(v, setting->name, &in_view));
    }
    if (in_view) {
        verb_warn_on(v, setting->name,
                     CODED("user.rename_identity from to",
                           "the right to send from %s is not extended to %s, which has other users"),
                     r->from, r->to);
    }
    TRY(senders_renamed(v, rename, setting, &listed));
    if (setting->identities != NULL) {
        TRY(holder_check(v, rename, setting->name));
        TRY(referrer_check(v, rename, setting->name));
    }
    return verb_setting_change(v, setting->kind, setting->name, senders_edit, rename);
}

static enum err setting_follow(struct verb *v, const Pb__Setting *setting, void *rename)
{
    return store_optional(setting_rewrite(v, setting, rename));
}

/* The old address, or the old domain without its "@". */
static char *old_name(const struct verb_rename *r)
{
    return (char *)(uintptr_t)r->from + mail_address_is_whole_domain(r->from);
}

/* To another customer the old address is one elsewhere: its aliases are not changed, and it does not learn the new one.
 */
static enum err aliases_follow(struct verb *v, void *rename)
{
    const uint64_t tenant = verb_principal(v)->tenant_id;
    char *target = old_name(rename);
    if (tenant != 0) {
        return verb_tenant_referrers_visit(v, tenant, (struct verb_texts){&target, 1}, alias_follow, rename);
    }
    if (verb_renames_aside(v)) {
        const char *aside = mail_address_domain(((const struct verb_rename *)rename)->to);
        return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, aside, alias_follow, rename);
    }
    return verb_view_referrers_visit(v, (struct verb_texts){&target, 1}, alias_follow, rename);
}

enum err verb_rename_senders(struct verb *v, const struct verb_rename *r)
{
    VERB_CARRYING_SETTINGS(v);
    void *user = (void *)(uintptr_t)r;
    TRY(verb_setting_list_grants(v, old_name(r), setting_follow, user));
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_ROUTE, setting_follow, user);
}

enum err verb_rename_references(struct verb *v, const struct verb_rename *r)
{
    TRY(aliases_follow(v, (void *)(uintptr_t)r));
    return verb_rename_senders(v, r);
}

enum err verb_rename_interrupted(struct verb *v, enum err e, const char *subject)
{
    verb_missing(v, e, subject, NULL);
    verb_warn_plain(v,
                    CODED("user.rename_unfinished",
                          "the rename is not finished, but no mail is lost; run the same command again to finish it"));
    return e;
}
