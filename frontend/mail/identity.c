#include "frontend/mail/identity.h"

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/delimiters.h"
#include "frontend/backend/main_address.h"
#include "frontend/backend/resolve_pending.h"
#include "frontend/backend/settings.h"
#include "proto/base/scope.h"
#include "proto/message/author.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"

#define ARENA_BYTES (1024 * 1024)
#define LABELS_MAX 16

static enum identity identity_by_targets(const Pb__ReadResolveResult *r, struct account_id account)
{
    bool reached = false;
    bool others = false;
    for (size_t i = 0; i < r->n_targets; i++) {
        reached = reached || (r->targets[i]->account == account.v && !r->targets[i]->other_owner);
        others = others || (r->targets[i]->account != account.v && r->targets[i]->account != 0);
    }
    if (!reached) {
        return IDENTITY_NONE;
    }
    if (others) {
        return IDENTITY_SHARED;
    }
    return IDENTITY_OWN;
}

/* An address, and what decides which grants cover it. */
struct claim {
    struct slice local;
    struct detail_delimiters delimiters;
    size_t name_bytes; /* of the local part that are somebody's name here */
};

/* A grant is "@domain", or an address. That also stands for its forms with a detail, unless they are another name's.
 * domain: the address's, in ASCII. */
static bool grant_covers(struct arena *arena, const char *grant, const struct claim *c, struct slice domain)
{
    const struct mail_address granted = mail_address_split_str(grant);
    struct slice granted_domain;
    bool same = granted.local.n >= c->name_bytes && detail_local_has_name(&c->delimiters, c->local, granted.local);
    return granted.has_at && (granted.local.n == 0 || same) &&
           idn_to_ascii(arena, granted.domain, &granted_domain) == OK && slice_eq(granted_domain, domain);
}

/* domain: the address's, or the one that is one with it during a rename. */
static enum err grants_apply(const Pb__Identities *identities, const struct claim *c, const char *domain,
                             struct arena *arena, enum identity *io)
{
    struct slice ascii;
    TRY(idn_to_ascii(arena, slice_str(domain), &ascii));
    for (size_t i = 0; i < identities->n_grants && *io != IDENTITY_OWN; i++) {
        if (grant_covers(arena, identities->grants[i], c, ascii)) {
            *io = IDENTITY_OWN;
        }
    }
    return OK;
}

/* Nobody here knows the names of another site, so our delimiters do not count there. r: the address, resolved. */
static enum err claim_make(struct backend *b, const char *address, const Pb__ReadResolveResult *r, struct claim *out)
{
    struct claim c = {.local = mail_address_split_str(address).local, .delimiters = detail_delimiters_usual()};
    if (r->kind != PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
        TRY(backend_delimiters(b, c.local, &c.delimiters));
        c.name_bytes = r->name_bytes;
    }
    *out = c;
    return OK;
}

/* Sets *io if a grant names this user or alias, in its own domain or in an alias domain. */
static enum err grants_apply_to_name(struct backend *b, const char *user, const Pb__Identities *identities,
                                     const char *name, enum identity *io)
{
    bool granted = *io == IDENTITY_OWN;
    if (!granted) {
        TRY(main_address_is_among(b, user, name, identities->grants, identities->n_grants, &granted));
    }
    if (granted) {
        *io = IDENTITY_OWN;
    }
    return OK;
}

/* Returns the user to whom alone the address leads, if both belong to the same tenant; otherwise NULL. */
static const char *sole_user_of(const Pb__ReadResolveResult *r)
{
    if (r->n_targets != 1 || r->n_nobody > 0 || r->targets[0]->account == 0 || r->targets[0]->tenant != r->tenant) {
        return NULL;
    }
    return r->targets[0]->name;
}

/* A grant also holds in alias domains, and the grant of a mailbox holds for the aliases that lead only to it. */
static enum err grants_apply_to_other_names(struct backend *b, const char *user, const Pb__Identities *identities,
                                            const struct claim *c, const Pb__ReadResolveResult *r, enum identity *io)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    const char *name = main_address_of(r);
    const char *mailbox = sole_user_of(r);
    if (name == NULL) {
        return OK;
    }
    TRY(grants_apply(identities, c, mail_address_domain(name), &arena, io));
    TRY(grants_apply_to_name(b, user, identities, name, io));
    if (mailbox == NULL || strcmp(mailbox, name) == 0) {
        return OK;
    }
    return grants_apply_to_name(b, user, identities, mailbox, io);
}

static enum err identity_look_up(struct backend *b, const struct account_ref *a, const char *address,
                                 enum resolve_mode mode, enum identity *io)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    const Pb__ReadResolveResult *r = NULL;
    const Pb__Setting *setting = NULL;
    struct claim claim;
    TRY(backend_resolve_with(b, slice_str(address), mode, &arena, &r));
    const Pb__ReadResolveResult *owners;
    TRY(backend_resolve_moved_target(b, r, &arena, &owners));
    *io = identity_by_targets(owners, a->id);
    if (*io == IDENTITY_OWN || !mail_address_has_at(slice_str(address))) {
        return OK;
    }
    TRY(settings_get_of_user(b, PB__SETTING_KIND__SETTING_IDENTITIES, a->name, a->id, &arena, &setting));
    if (setting == NULL || setting->identities == NULL) {
        return OK;
    }
    const char *other_domain = r->other_domain;
    TRY(backend_resolved_for(b, a->name, &arena, &r));
    TRY(claim_make(b, address, r, &claim));
    TRY(grants_apply(setting->identities, &claim, mail_address_domain(address), &arena, io));
    if (other_domain[0] != '\0') {
        TRY(grants_apply(setting->identities, &claim, other_domain, &arena, io));
    }
    return grants_apply_to_other_names(b, a->name, setting->identities, &claim, r, io);
}

static enum err identity_find_with(struct backend *b, const struct account_ref *a, const char *address,
                                   enum resolve_mode mode, enum identity *out)
{
    enum identity found = IDENTITY_NONE;
    enum err e = identity_look_up(b, a, address, mode, &found);
    if (e != ERR_NOTFOUND && e != ERR_INVAL) {
        TRY(e);
    }
    *out = found;
    return OK;
}

enum err identity_find(struct backend *b, const struct account_ref *a, const char *address, enum identity *out)
{
    return identity_find_with(b, a, address, RESOLVE_CACHED, out);
}

enum err identity_confirm(struct backend *b, const struct account_ref *a, const char *address, enum identity *out)
{
    TRY(identity_find(b, a, address, out));
    if (*out != IDENTITY_NONE) {
        return OK;
    }
    return identity_find_with(b, a, address, RESOLVE_FRESH, out);
}

/* --- the author --- */

/* The operator's grant of an address elsewhere stays a proof when another customer orders that domain. */
static enum err pending_look_up(struct backend *b, const struct account_ref *a, const char *address, bool *io)
{
    const Pb__ReadResolveResult *r = NULL;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(backend_resolve(b, slice_str(address), &arena, &r));
    if (r->pending && identity_by_targets(r, a->id) == IDENTITY_NONE) {
        TRY(backend_resolved_for(b, a->name, &arena, &r));
    }
    *io = *io || (r->pending && !r->follows_mx);
    return OK;
}

enum err identity_note_pending(struct backend *b, const struct account_ref *a, const char *address, bool *io)
{
    enum err e = pending_look_up(b, a, address, io);
    return e == ERR_INVAL ? OK : e;
}

/* The question is the same for all addresses of a domain, so one cached answer serves them. */
enum err identity_domain_is_ours(struct backend *b, const char *user, struct slice domain, bool *out)
{
    const Pb__ReadResolveResult *r = NULL;
    SCOPED_ARENA(arena, ARENA_BYTES);
    const char *address = arena_printf(&arena, "postmaster@%.*s", (int)domain.n, (const char *)domain.p);
    TRY_ALLOC(address);
    TRY(backend_resolve(b, slice_str(address), &arena, &r));
    if (!r->follows_mx) { /* Such a domain is still proven, so other customers must not write in its name. */
        TRY(backend_resolved_for(b, user, &arena, &r));
    }
    *out = r->kind != PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL;
    return OK;
}

/* ERR_PERM: the domain is ours, or below one of ours, for which DMARC takes our signature just as well. */
static enum err check_foreign(struct backend *b, const char *user, const char *domain)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    struct slice rest;
    TRY(idn_to_ascii(&arena, slice_str(domain), &rest));
    if (!domain_name_valid(rest, DOMAIN_SMTP_OR_LITERAL)) { /* IDNA has more dots than one, also for the end */
        return ERR_INVAL;
    }
    for (unsigned labels = 0; rest.n > 0; labels++) {
        bool ours = false;
        if (labels == LABELS_MAX) {
            return ERR_INVAL;
        }
        TRY(identity_domain_is_ours(b, user, rest, &ours));
        if (ours) {
            return ERR_PERM;
        }
        rest = slice_sub(rest, slice_find(rest, '.') + 1, rest.n);
    }
    return OK;
}

static enum err check_author(struct backend *b, const struct account_ref *a, const char *address, struct arena *arena,
                             struct identity_authors *io)
{
    enum identity identity;
    enum err verdict = OK;
    TRY(identity_find(b, a, address, &identity));
    if (identity == IDENTITY_NONE) {
        verdict = check_foreign(b, a->name, mail_address_domain(address));
    }
    if (verdict == ERR_PERM) { /* only a refusal is worth a call to the directory's leader */
        TRY(identity_confirm(b, a, address, &identity));
    }
    if (identity == IDENTITY_NONE) {
        io->foreign = true;
        return verdict;
    }
    if (io->domain == NULL) {
        io->domain = arena_strdup(arena, mail_address_domain(address));
    }
    TRY_ALLOC(io->domain);
    return identity_note_pending(b, a, address, &io->pending);
}

/* Where a field has no address, lenient programs find one in quotes or in an encoded word. */
static bool may_hide_address(struct slice field)
{
    return mail_address_has_at(field) || slice_find(field, '?') < field.n;
}

enum err identity_check_authors(struct backend *b, const struct account_ref *a, struct slice from, struct arena *arena,
                                struct identity_authors *out)
{
    struct msg_authors authors = {.fields = from};
    struct identity_authors found = {.domain = NULL};
    for (unsigned n = 0; n <= IDENTITY_AUTHORS_MAX && from.n < IDENTITY_AUTHORS_BYTES_MAX; n++) {
        enum err e = msg_authors_next(&authors);
        if (e == ERR_NOTFOUND && n == 0 && may_hide_address(from)) {
            return ERR_INVAL;
        }
        if (e == ERR_NOTFOUND) {
            *out = found;
            return OK;
        }
        TRY(e);
        TRY(check_author(b, a, authors.address, arena, &found));
    }
    return ERR_LIMIT;
}

/* --- another customer as the author --- */

/* Whether the user has the same local part there too. */
static enum err is_alias_domain(struct backend *b, const struct account_ref *a, struct slice domain,
                                struct arena *arena, bool *out)
{
    struct slice local = mail_address_split_str(a->name).local;
    enum identity identity;
    const char *other_spelling =
        arena_printf(arena, "%.*s@%.*s", (int)local.n, (const char *)local.p, (int)domain.n, (const char *)domain.p);
    TRY_ALLOC(other_spelling);
    TRY(identity_find(b, a, other_spelling, &identity));
    *out = identity != IDENTITY_NONE;
    return OK;
}

enum err identity_is_other_customer(struct backend *b, const struct account_ref *a, struct slice from,
                                    const char *spf_domain, bool *out)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    struct msg_authors authors = {.fields = from};
    struct slice author, own, spf;
    bool related;
    *out = false;
    if (msg_authors_next(&authors) != OK) {
        return OK;
    }
    TRY(idn_to_ascii(&arena, slice_str(mail_address_domain(authors.address)), &author));
    TRY(idn_to_ascii(&arena, slice_str(mail_address_domain(a->name)), &own));
    TRY(idn_to_ascii(&arena, slice_str(spf_domain), &spf));
    author = slice_make(arena_dup(&arena, author.p, author.n), author.n); /* the reader uses its text again */
    TRY_ALLOC(author.p);
    struct slice registered = domain_name_registered(author);
    if (msg_authors_next(&authors) != ERR_NOTFOUND || slice_ieq(registered, domain_name_registered(own)) ||
        slice_ieq(registered, domain_name_registered(spf))) {
        return OK;
    }
    TRY(is_alias_domain(b, a, author, &arena, &related));
    *out = !related;
    return OK;
}
