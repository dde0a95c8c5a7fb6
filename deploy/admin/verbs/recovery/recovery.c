#include "deploy/admin/verbs/recovery/recovery.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "deploy/admin/verbs/tokens/totp.h"
#include "frontend/auth/auth.h"
#include "frontend/backend/resolve_pending.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define KIND PB__SETTING_KIND__SETTING_RECOVERY
#define FACTS_BYTES_MAX (1024 * 1024)

/* Never 0. */
static uint64_t facts_digest(const struct buf *facts)
{
    uint8_t digest[TOKEN_DIGEST_BYTES];
    token_digest_make(buf_slice(facts), digest);
    return get_be64(digest) | 1;
}

/* --- the user --- */

bool verb_recovery_may_mail(const struct verb_recovery_user *u)
{
    return u->role == ROLE_USER || u->second_factor;
}

static bool link_counts(const struct verb_recovery_user *u, const Pb__RecoveryLink *link)
{
    const Pb__Credentials *c = u->user.row->credentials;
    const bool covered = link->covers != 0 && link->covers <= (uint32_t)u->role;
    if (link->kind == PB__RECOVERY_LINK__KIND__INVITATION && link->covers == 0 && !verb_recovery_may_mail(u)) {
        return false; /* The invitation was mailed, so verb_link_find would refuse it. */
    }
    return link->expires_s > clock_wall_s(clock_system()) && link->account == u->user.account.v &&
           link->generation == u->domain->generation && (link->rights == u->rights || covered) &&
           link->version >= u64_max(c->since, u64_max(c->password_since, c->disabled_since));
}

/* A link works only while its creator could create it again. Otherwise an intruder would keep the invitations that were
 * created with stolen rights. ERR_AUTH. */
static enum err maker_check(struct verb *v, const struct verb_recovery_user *u, const Pb__RecoveryLink *link)
{
    Pb__TokenAccount maker = PB__TOKEN_ACCOUNT__INIT;
    maker.account = link->maker_account;
    maker.shard = link->maker_shard;
    if (link->parent != 0) {
        TRY(verb_token_parent_check(v, link->parent,
                                    (struct verb_link_user){u->user.name, u->domain->tenant, u->role}));
    }
    if (maker.account != 0) {
        return verb_token_user_check(v, &maker, link->maker_version);
    }
    return OK;
}

/* The record of an invitation ends when the user gets a password, or the domain gets another owner. */
static bool invitation_counts(const struct verb_recovery_user *u, const Pb__Invitation *invitation)
{
    const Pb__Credentials *c = u->user.row->credentials;
    if (invitation == NULL || invitation->generation != u->domain->generation || c->password_off) {
        return false;
    }
    /* Disabling a user also raises password_since. */
    return invitation->version >= c->password_since || strcmp(credentials_scheme_of(c).name, "none") == 0;
}

/* stored may be NULL. */
static enum err counting_take(struct verb *v, const struct verb_recovery_user *u, const Pb__Recovery *stored,
                              Pb__Recovery *out)
{
    Pb__Recovery r = PB__RECOVERY__INIT;
    r.links = arena_calloc(&v->arena, VERB_RECOVERY_LINKS_MAX + 1, sizeof(Pb__RecoveryLink *));
    TRY_ALLOC(r.links);
    for (size_t i = 0; stored != NULL && i < stored->n_links && r.n_links < VERB_RECOVERY_LINKS_MAX; i++) {
        const enum err e = link_counts(u, stored->links[i]) ? maker_check(v, u, stored->links[i]) : ERR_AUTH;
        if (e != ERR_AUTH) {
            TRY(e);
            r.links[r.n_links++] = stored->links[i];
        }
    }
    if (stored != NULL && stored->confirmed != NULL && stored->confirmed->tenant == u->domain->tenant) {
        r.confirmed = stored->confirmed;
    }
    if (stored != NULL && invitation_counts(u, stored->invitation)) {
        r.invitation = stored->invitation;
    }
    *out = r;
    return OK;
}

/* The scope follows from the role, since the user lies in it. */
static enum err rights_find(struct verb *v, struct verb_recovery_user *io)
{
    const Pb__TokenState *grant;
    SCOPED_BUF(facts, FACTS_BYTES_MAX);
    TRY(verb_grant_find(v, io->user.name, &grant));
    if (grant != NULL) {
        const Pb__Token *t = grant->token;
        TRY(buf_printf(&facts, "%d %d %d %" PRId64 " %s", (int)t->role, t->read_only, t->no_domain_moves, t->until_s,
                       t->networks));
        if (t->domain_moves) {
            TRY(buf_append_str(&facts, " moves"));
        }
        io->role = verb_token_role(t);
        io->rights = facts_digest(&facts);
    }
    return OK;
}

enum err verb_recovery_user_find(struct verb *v, const char *address, struct verb_recovery_user *out)
{
    const Pb__ResolvedTarget *found;
    Pb__Setting *issuer;
    Pb__Setting *stored;
    TRY(verb_account_find(v, address, &found));
    struct verb_recovery_user u = {.user = {found->name, {found->shard}, {found->account}}, .role = ROLE_USER};
    TRY(verb_account_read(v, u.user.shard, u.user.account, &u.user.row));
    TRY(verb_domain_owner(v, found->name, &u.domain));
    TRY(rights_find(v, &u));
    TRY(verb_totp_is_on(v, found->name, &u.second_factor));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_DOMAIN_ISSUER, u.domain->name, &issuer));
    TRY(verb_setting_get(v, KIND, found->name, &stored));
    TRY(counting_take(v, &u, stored != NULL ? stored->recovery : NULL, &u.has));
    u.external = found->has_login_url || issuer != NULL || u.user.row->credentials->password_off ||
                 (u.user.row->remote != NULL && u.user.row->remote->remote);
    *out = u;
    return OK;
}

bool verb_recovery_is_open(const struct verb_recovery_user *u)
{
    return !u->external && !u->user.row->disabled && !u->domain->suspended;
}

enum err verb_recovery_require_open(struct verb *v, const struct verb_recovery_user *u)
{
    TRY(verb_require(v, FEATURE_RECOVERY));
    if (u->external) {
        verb_code(v, "external_password");
        return verb_fail(
            v, ERR_PERM, NULL,
            CODED("link_external",
                  "no password can be set for this user, because another server authenticates the user or the "
                  "password is turned off"));
    }
    if (!verb_recovery_is_open(u)) {
        verb_code(v, "disabled");
        return verb_fail(v, ERR_LOCKED, NULL, CODED("link_disabled", "the user is disabled or suspended"));
    }
    return OK;
}

/* --- the address --- */

enum err verb_recovery_address_make(struct verb *v, const struct verb_recovery_user *u, const char *address,
                                    Pb__RecoveryAddress *out, bool *out_own)
{
    const Pb__ReadResolveResult *r;
    struct backend *backend;
    bool own = false;
    SCOPED_BUF(facts, FACTS_BYTES_MAX);
    TRY(verb_backend(v, &backend));
    TRY(verb_resolve(v, address, &r));
    TRY(backend_resolved_for(backend, u->user.name, &v->arena, &r));
    TRY(buf_printf(&facts, "%" PRIu64, r->tenant));
    for (size_t i = 0; i < r->n_targets; i++) {
        const Pb__ResolvedTarget *t = r->targets[i];
        own = own || t->account == u->user.account.v;
        TRY(buf_printf(&facts, "\n%" PRIu64 " %" PRIu64 " %s", t->tenant, t->account, t->remote_address));
    }
    for (size_t i = 0; r->forwarded != NULL && i < r->forwarded->n_targets; i++) {
        const Pb__ResolvedTarget *t = r->forwarded->targets[i];
        TRY(buf_printf(&facts, "\n%" PRIu64 " %s", t->account, t->remote_address));
    }
    pb__recovery_address__init(out);
    out->address = (char *)(uintptr_t)address;
    out->tenant = u->domain->tenant;
    out->rights = u->rights;
    out->holder = r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL ? 0 : facts_digest(&facts);
    *out_own = own;
    return OK;
}

enum err verb_recovery_address_counts(struct verb *v, const struct verb_recovery_user *u,
                                      const Pb__RecoveryAddress *stored, bool *out)
{
    Pb__RecoveryAddress today;
    bool own;
    if (stored == NULL) {
        *out = false;
        return OK;
    }
    TRY(verb_recovery_address_make(v, u, stored->address, &today, &own));
    *out = today.tenant == stored->tenant && today.holder == stored->holder &&
           (today.rights == 0 || today.rights == stored->rights);
    return OK;
}

const char *verb_recovery_words(struct verb *v, const Pb__RecoveryAddress *a)
{
    if (a == NULL) {
        return "";
    }
    return arena_printf(&v->arena, "recovery=%s", a->address);
}

enum err verb_recovery_warn(struct verb *v, const char *name)
{
    Pb__Setting *stored;
    TRY(verb_setting_get(v, KIND, name, &stored));
    if (stored != NULL && stored->recovery->confirmed != NULL) {
        verb_warn(v,
                  CODED("link_address_stays", "the user's recovery address can still be used to reset the password"));
    }
    return OK;
}

/* --- changes --- */

const Pb__RecoveryLink *verb_recovery_link_of_kind(const Pb__Recovery *r, Pb__RecoveryLink__Kind kind)
{
    for (size_t i = 0; i < r->n_links; i++) {
        if (r->links[i]->kind == kind) {
            return r->links[i];
        }
    }
    return NULL;
}

void verb_recovery_links_drop(Pb__Recovery *io, Pb__RecoveryLink__Kind kind)
{
    size_t n = 0;
    for (size_t i = 0; i < io->n_links; i++) {
        if (io->links[i]->kind != kind) {
            io->links[n++] = io->links[i];
        }
    }
    io->n_links = n;
}

struct recovery_change {
    const struct verb_recovery_user *of;
    verb_recovery_edit edit;
    void *user;
    Pb__Recovery value;
};

static enum err recovery_setting_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct recovery_change *c = user;
    TRY(counting_take(v, c->of, op->setting->recovery, &c->value));
    TRY(c->edit(v, &c->value, c->user));
    if (c->value.n_links > VERB_RECOVERY_LINKS_MAX) {
        return ERR_THROTTLED;
    }
    op->remove = c->value.confirmed == NULL && c->value.n_links == 0 && c->value.invitation == NULL;
    op->setting->recovery = op->remove ? NULL : &c->value;
    return OK;
}

enum err verb_recovery_change(struct verb *v, const struct verb_recovery_user *u, verb_recovery_edit edit, void *user)
{
    struct recovery_change c = {.of = u, .edit = edit, .user = user};
    return verb_setting_change(v, KIND, u->user.name, recovery_setting_edit, &c);
}

/* verb_recovery_change has already left out the links that have ended. */
static enum err recovery_prune_edit(struct verb *v, Pb__Recovery *io, void *user)
{
    (void)v;
    (void)io;
    (void)user;
    return OK;
}

enum err verb_recovery_prune(struct verb *v, const char *name)
{
    Pb__Setting *stored;
    struct verb_recovery_user u;
    TRY(verb_setting_get(v, KIND, name, &stored));
    if (stored == NULL || stored->recovery->n_links == 0) {
        return OK;
    }
    TRY(verb_recovery_user_find(v, name, &u));
    if (u.has.n_links == stored->recovery->n_links) {
        return OK;
    }
    return verb_recovery_change(v, &u, recovery_prune_edit, NULL);
}

static enum err recovery_remove_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const Pb__RecoveryAddress *shown = user;
    if (op->setting->recovery == NULL) {
        return ERR_NOTFOUND;
    }
    op->remove = true;
    op->setting->recovery = NULL;
    verb_audit(v, op->setting->name, shown != NULL ? verb_recovery_words(v, shown) : "links=yes", "");
    return OK;
}

enum err verb_recovery_remove(struct verb *v, const struct verb_recovery_user *u)
{
    return verb_setting_change(v, KIND, u->user.name, recovery_remove_edit, u->has.confirmed);
}
