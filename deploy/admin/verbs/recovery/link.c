#include "deploy/admin/verbs/recovery/link.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/brand.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/recovery/mail.h"
#include "deploy/admin/verbs/recovery/rate.h"
#include "deploy/admin/verbs/tokens/console_url.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "proto/base/clock.h"
#include "proto/base/hex.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/pb.h"

#define SECRET_BYTES 20
#define TEXT_BYTES_MAX 1024

/* The secret of a link that is not mailed begins with these bytes, which leaves 128 random bits. The stored digest
 * covers them, so the holder of a mailed link cannot add them. Links of earlier releases count as mailed. */
static const uint8_t unmailed_mark[] = {0x68, 0x61, 0x6e, 0x64};

/* The texts mail.link.* name these times. */
static const int64_t valid_s[] = {
    [LINK_INVITATION] = 7 * 24 * 3600, [LINK_RESET] = 2 * VERB_LINK_PAUSE_S, [LINK_CONFIRMATION] = 24 * 3600};

const char *verb_link_kind_name(Pb__RecoveryLink__Kind kind)
{
    if (kind == LINK_INVITATION) {
        return "invitation";
    }
    return kind == LINK_RESET ? "reset" : "confirmation";
}

/* --- where it goes, and where it leads --- */

enum err verb_link_recipient_take(struct verb *v, const struct verb_recovery_user *u, Pb__RecoveryAddress *out)
{
    char *address = NULL;
    bool own;
    const enum err e = mail_address_to_ascii(&v->arena, slice_str(verb_text(v, "to")), &address);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    if (e != OK || !mail_address_valid(slice_str(address), MAIL_ADDRESS_PLAIN) ||
        mail_address_is_srs(slice_str(address))) {
        verb_code(v, "bad_recipient");
        return verb_fail(v, ERR_INVAL, "to",
                         CODED("link_bad_recipient", "expected one address, such as name@example.org"));
    }
    TRY(verb_recovery_address_make(v, u, address, out, &own));
    if (own) {
        verb_code(v, "own_mailbox");
        return verb_fail(v, ERR_INVAL, "to",
                         CODED("link_own_mailbox",
                               "the link must go to an address that does not deliver to the user's own mailbox"));
    }
    const Pb__ReadResolveResult *resolved = NULL;
    if (out->holder != 0) {
        TRY(verb_resolve(v, address, &resolved));
    }
    if (verb_resolved_is_large(resolved)) { /* The holder would not change with the list's members. */
        return verb_fail(
            v, ERR_INVAL, "to",
            CODED("link_large_list", "an invitation or recovery link cannot be sent to a large list of recipients"));
    }
    if (out->holder != 0 && u->role != ROLE_USER) { /* a weaker administrator may be able to read that mailbox */
        verb_code(v, "hosted_recipient");
        return verb_fail(v, ERR_INVAL, "to",
                         CODED("link_hosted", "an administrator's link must go to an address that is not hosted here"));
    }
    return OK;
}

enum err verb_link_url_require(struct verb *v, const struct config *c)
{
    if (c->api_url[0] != '\0') {
        return OK;
    }
    verb_code(v, "no_api_url");
    return verb_fail(v, ERR_LOCKED, NULL,
                     CODED("link_no_url", "links need the console's public address: the operator has to set api.url"));
}

void verb_link_loopback_warn(struct verb *v)
{
    SCOPED(config_fini) struct config config = {0};
    if (verb_config(v, &config) == OK && console_url_is_loopback(config.api_url)) {
        verb_warn(v, CODED("link_loopback",
                           "mailed links will not work on other machines, because api.url is a loopback address; the "
                           "operator must set api.url to the console's public address"));
    }
}

static enum err page_find(struct verb *v, const struct verb_recovery_user *u, const char **out)
{
    SCOPED(config_fini) struct config config = {0};
    const Pb__Brand *brand;
    const char *base;
    TRY(verb_config(v, &config));
    TRY(verb_link_url_require(v, &config));
    TRY(console_url(&config, &v->arena, &base));
    TRY(verb_brand_of_tenant(v, u->domain->tenant, &brand));
    *out = verb_brand_page(v, brand, base);
    TRY_ALLOC(*out);
    return OK;
}

/* --- a new one --- */

struct new_link {
    const char *user;
    const Pb__RecoveryAddress *to;
    bool mailed;
    Pb__RecoveryLink row;
    Pb__Invitation *invitation; /* NULL for other links, and below LEVEL_INVITATIONS. */
    uint8_t digest[TOKEN_DIGEST_BYTES];
};

/* NULL without memory. */
static const char *text_make(struct arena *a, const struct new_link *link)
{
    const struct slice user = slice_str(link->user);
    uint8_t secret[SECRET_BYTES];
    char *text = arena_calloc(a, SECRET_BYTES + user.n + 1, 2);
    if (text != NULL) {
        rng_fill(rng_system(), secret, sizeof(secret));
        if (link->mailed) {
            secret[0] = (uint8_t)~unmailed_mark[0];
        } else {
            memcpy(secret, unmailed_mark, sizeof(unmailed_mark));
        }
        hex_encode(slice_make(secret, sizeof(secret)), text);
        hex_encode(user, text + 2 * SECRET_BYTES);
    }
    return text;
}

/* The strongest role for which verb_administrator_guard lets the caller pass, whatever else the grant says. */
static enum verb_role role_covered(const struct verb *v)
{
    const Pb__Token *own = verb_bearer_token(v);
    const enum verb_role role = verb_principal(v)->role;
    if (!verb_may_move(v) && role <= ROLE_PROVIDER) {
        return ROLE_TENANT;
    }
    if (own != NULL && (own->until_s != 0 || own->networks[0] != '\0')) {
        return (enum verb_role)(role + 1);
    }
    return role;
}

static void row_fill(const struct verb *v, const struct verb_recovery_user *u, const struct verb_link *link,
                     Pb__RecoveryLink *io)
{
    const Pb__Token *own = verb_bearer_token(v);
    io->kind = link->kind;
    io->expires_s = clock_wall_s(clock_system()) + valid_s[link->kind];
    if (own != NULL && own->until_s != 0 && own->until_s < io->expires_s) {
        io->expires_s = own->until_s;
    }
    io->account = u->user.account.v;
    io->version = u->user.row->version;
    io->generation = u->domain->generation;
    io->rights = u->rights;
    if (link->kind == LINK_INVITATION && !link->mailed) {
        io->covers = role_covered(v);
    }
    if (link->kind == LINK_CONFIRMATION) {
        io->to = link->to;
    }
}

static enum err maker_fill(struct verb *v, Pb__RecoveryLink *io)
{
    const Pb__Token *own = verb_bearer_token(v);
    const Pb__ResolvedTarget *maker;
    if (own == NULL) {
        return OK;
    }
    io->parent = own->kind == PB__TOKEN_KIND__TOKEN_BEARER ? own->id : own->parent;
    if (own->mailbox[0] != '\0') {
        TRY(verb_account_find(v, own->mailbox, &maker));
        io->maker_account = maker->account;
        io->maker_shard = maker->shard;
        io->maker_version = own->mailbox_version;
    }
    return OK;
}

/* Anybody can ask for a reset, so a mailed link does not invalidate other links. */
static enum err link_add_edit(struct verb *v, Pb__Recovery *io, void *user)
{
    struct new_link *made = user;
    const char *to = made->mailed ? made->to->address : "-";
    if (made->row.kind != LINK_RESET || !made->mailed) {
        verb_recovery_links_drop(io, made->row.kind);
    } else if (io->confirmed == NULL || strcmp(io->confirmed->address, to) != 0) {
        return verb_fail(v, ERR_LOCKED, NULL,
                         CODED("link_address_changed", "the recovery address has just been changed; try again"));
    }
    io->links[io->n_links++] = &made->row;
    if (made->row.kind == LINK_INVITATION) {
        io->invitation = made->invitation;
    }
    verb_audit(v, made->user, "", arena_printf(&v->arena, "link=%s to=%s", verb_link_kind_name(made->row.kind), to));
    return OK;
}

/* A failure would tell a customer about another customer's mailbox, so the record names no such message. */
static enum err invitation_record_make(struct verb *v, const char *mail_id, struct new_link *io)
{
    Pb__Invitation record = PB__INVITATION__INIT;
    bool may_know = true;
    const enum err e = verb_require(v, FEATURE_INVITATIONS);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    record.version = io->row.version;
    record.generation = io->row.generation;
    if (io->mailed && io->to->holder != 0) {
        TRY(verb_recovery_failure_is_visible(v, io->to->address, &may_know));
    }
    if (io->mailed) {
        record.to = io->to->address;
        record.mail_id = (char *)(uintptr_t)(may_know ? mail_id : "");
    }
    io->invitation = arena_dup(&v->arena, &record, sizeof(record));
    TRY_ALLOC(io->invitation);
    return OK;
}

static enum err link_store(struct verb *v, const struct verb_recovery_user *u, const char *mail_id,
                           struct verb_link *io)
{
    struct new_link made = {.user = u->user.name, .to = io->to, .mailed = io->mailed, .row = PB__RECOVERY_LINK__INIT};
    const char *page;
    const char *text = text_make(&v->arena, &made);
    TRY_ALLOC(text);
    TRY(page_find(v, u, &page));
    if (io->mailed && io->kind == LINK_RESET) {
        TRY(verb_reset_rate_take(v, u));
    } else if (io->mailed) {
        TRY(verb_link_rate_take(v, u, io->to->address));
    }
    token_digest_make(slice_str(text), made.digest);
    made.row.digest = pb_bytes(slice_make(made.digest, sizeof(made.digest)));
    row_fill(v, u, io, &made.row);
    if (io->kind == LINK_INVITATION || !io->mailed) {
        TRY(maker_fill(v, &made.row));
    }
    if (io->kind == LINK_INVITATION) {
        TRY(invitation_record_make(v, mail_id, &made));
    }
    io->expires_s = made.row.expires_s;
    io->url = arena_printf(&v->arena, "%s#account=%s", page, text);
    TRY_ALLOC(io->url);
    return verb_recovery_change(v, u, link_add_edit, &made);
}

static enum err invitation_unsent_edit(struct verb *v, Pb__Recovery *io, void *mail_id)
{
    (void)v;
    if (io->invitation == NULL || strcmp(io->invitation->mail_id, mail_id) != 0) {
        return ERR_NOTFOUND;
    }
    io->invitation->failure = (char *)(uintptr_t) "the message could not be queued";
    return OK;
}

/* A confirmation is always mailed. It sets no password, and only confirms an address that the user has entered. */
enum err verb_link_give(struct verb *v, const struct verb_recovery_user *u, struct verb_link *io)
{
    io->mailed = io->to != NULL && (io->kind == LINK_CONFIRMATION || verb_recovery_may_mail(u));
    if (io->anonymous && !io->mailed) {
        return verb_fail_on(v, ERR_PERM, NULL, u->user.name, "%p", NESTED(VERB_LINK_WITHHELD));
    }
    struct verb_mail_id id = verb_mail_id_make();
    TRY(link_store(v, u, id.text, io));
    if (!io->mailed && (io->to != NULL || io->kind == LINK_RESET)) {
        verb_warn(
            v, CODED("link_not_mailed",
                     "the link was not mailed, because this administrator has no second factor; give the link to the "
                     "administrator yourself, by some means other than mail"));
    }
    if (!io->mailed) {
        return OK;
    }
    const enum err e = verb_recovery_mail_link(v, u, verb_link_kind_name(io->kind), io->to, io->url, id);
    if (e != OK && io->kind == LINK_INVITATION) {
        (void)!verb_recovery_change(v, u, invitation_unsent_edit, id.text); /* The caller gets `e` in either case. */
    }
    return e;
}

enum err verb_link_give_reset(struct verb *v, const struct verb_recovery_user *u, struct verb_link *io)
{
    bool counts;
    TRY(verb_recovery_require_open(v, u));
    TRY(verb_recovery_address_counts(v, u, u->has.confirmed, &counts));
    const bool needs_address = io->anonymous || verb_recovery_may_mail(u);
    if (needs_address && !counts) {
        return verb_fail_on(v, ERR_NOTFOUND, "address", u->user.name,
                            CODED("link_no_address", "the user has no confirmed recovery address"));
    }
    io->kind = LINK_RESET;
    io->to = u->has.confirmed;
    return verb_link_give(v, u, io);
}

/* --- one that is shown --- */

static bool secret_was_mailed(const uint8_t *secret)
{
    return memcmp(secret, unmailed_mark, sizeof(unmailed_mark)) != 0;
}

/* The user may have become an administrator, or lost the second factor, since the link was mailed. */
static bool link_exposes_role(const struct verb_recovery_user *u, const Pb__RecoveryLink *link, const uint8_t *secret)
{
    return link->kind != LINK_CONFIRMATION && !verb_recovery_may_mail(u) && secret_was_mailed(secret);
}

const Pb__RecoveryLink *verb_link_among(const Pb__Recovery *r, struct slice text)
{
    for (size_t i = 0; i < r->n_links; i++) {
        if (token_secret_matches(text, pb_slice(r->links[i]->digest))) {
            return r->links[i];
        }
    }
    return NULL;
}

enum err verb_link_find(struct verb *v, struct slice text, struct verb_recovery_user *out_user,
                        const Pb__RecoveryLink **out)
{
    uint8_t bytes[TEXT_BYTES_MAX / 2 + 1] = {0};
    const char *user = (const char *)bytes + SECRET_BYTES;
    Pb__Setting *stored;
    bool counts = true;
    if (text.n > TEXT_BYTES_MAX || !hex_decode(text, bytes) ||
        !mail_address_valid(slice_str(user), MAIL_ADDRESS_STORED)) {
        return ERR_AUTH;
    }
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_RECOVERY, user, &stored));
    if (stored == NULL || verb_link_among(stored->recovery, text) == NULL) {
        return ERR_AUTH;
    }
    const enum err e = verb_recovery_user_find(v, user, out_user);
    if (e != OK) {
        return e == ERR_NOTFOUND ? ERR_AUTH : e;
    }
    const Pb__RecoveryLink *link = verb_link_among(&out_user->has, text);
    if (link != NULL && link->kind != LINK_INVITATION && secret_was_mailed(bytes)) {
        TRY(verb_recovery_address_counts(v, out_user, link->kind == LINK_RESET ? out_user->has.confirmed : link->to,
                                         &counts));
    }
    if (link == NULL || !counts || !verb_recovery_is_open(out_user) || link_exposes_role(out_user, link, bytes)) {
        return ERR_AUTH;
    }
    *out = link;
    return OK;
}
