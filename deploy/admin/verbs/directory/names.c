#include "deploy/admin/verbs/directory/names.h"

#include <stdio.h>
#include <string.h>

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/role.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/name.h"

enum err verb_resolve(struct verb *v, const char *address, const Pb__ReadResolveResult **out)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    req.address = (char *)(uintptr_t)address;
    return verb_directory_call(v, rpc_resolve(&req, out));
}

bool verb_resolved_is_large(const Pb__ReadResolveResult *r)
{
    return r != NULL && r->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL && r->n_targets == 0;
}

enum err verb_domain_find(struct verb *v, const char *domain, const char **out)
{
    struct dir_spellings all;
    TRY(dir_domain_spellings(&v->arena, slice_str(domain), &all));
    for (size_t i = 0; i < all.n; i++) {
        const Pb__ReadResolveResult *r;
        const char *spelling = arena_slice_str(&v->arena, all.list[i]);
        const char *probe = spelling == NULL ? NULL : arena_printf(&v->arena, "postmaster@%s", spelling);
        TRY_ALLOC(probe);
        TRY(verb_resolve(v, probe, &r));
        if (r->kind != PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
            /* An older node answers without the spelling, since it knows only this one. */
            *out = r->domain[0] != '\0' ? r->domain : spelling;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err verb_domain_new(struct verb *v, const char *domain, const char **out)
{
    struct slice ascii;
    enum err e = idn_to_ascii(&v->arena, slice_str(domain), &ascii);
    if (e == ERR_INVAL) {
        *out = domain;
        return OK;
    }
    TRY(e);
    *out = arena_slice_str(&v->arena, ascii);
    TRY_ALLOC(*out);
    return OK;
}

enum err verb_name(struct verb *v, const char *address, char **out)
{
    struct mail_address parts = mail_address_split_str(address);
    const char *domain = parts.has_at ? mail_address_domain(address) : "";
    if (domain[0] != '\0') { /* otherwise the node reports what is wrong */
        enum err e = verb_domain_find(v, domain, &domain);
        if (e == ERR_NOTFOUND) {
            e = verb_domain_new(v, domain, &domain);
        }
        TRY(e);
    }
    *out = arena_printf(&v->arena, "%.*s%s", (int)(strlen(address) - parts.domain.n), address, domain);
    TRY_ALLOC(*out);
    return OK;
}

/* The local part as it is stored, and the domain as DNS spells it. Folding the domain could give another one:
 * "straße" would become "strasse". ERR_INVAL: it is not UTF-8. */
static enum err address_canonical(struct verb *v, const char *address, struct slice *out)
{
    struct mail_address parts = mail_address_split_str(address);
    struct slice local;
    struct slice domain;
    TRY(name_casefold(&v->arena, parts.local, &local));
    if (!parts.has_at) {
        *out = local;
        return OK;
    }
    enum err e = idn_to_ascii(&v->arena, parts.domain, &domain);
    if (e == ERR_INVAL) {
        e = name_casefold(&v->arena, parts.domain, &domain);
    }
    TRY(e);
    const char *text = arena_printf(&v->arena, "%.*s@%.*s", (int)local.n, (const char *)local.p, (int)domain.n,
                                    (const char *)domain.p);
    TRY_ALLOC(text);
    *out = slice_str(text);
    return OK;
}

enum err verb_account_find(struct verb *v, const char *address, const Pb__ResolvedTarget **out)
{
    const Pb__ReadResolveResult *r;
    struct slice name;
    TRY(verb_resolve(v, address, &r));
    enum err e = address_canonical(v, address, &name);
    if (e == ERR_INVAL) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    for (size_t i = 0; i < r->n_targets; i++) {
        if (mail_address_same(&v->arena, slice_str(r->targets[i]->name), name)) {
            *out = r->targets[i];
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err verb_user_find(struct verb *v, const char *address, const Pb__ResolvedTarget **out)
{
    const Pb__ReadResolveResult *r;
    const struct phrase *why = VERB_NO_USER;
    enum err e = verb_account_find(v, address, out);
    if (e == ERR_NOTFOUND && verb_resolve(v, address, &r) == OK && r->n_targets > 0 && r->targets[0]->account != 0 &&
        !verb_is_scoped(v)) {
        why = phrase_new(
            &v->arena,
            CODED("address.is_alias target", "this is not a user's own address, but an address that leads to %s"),
            r->targets[0]->name);
    }
    return verb_missing(v, e, address, why);
}

bool verb_name_same(struct verb *v, const char *x, const char *y)
{
    struct slice folded_x;
    struct slice folded_y;
    return address_canonical(v, x, &folded_x) == OK && address_canonical(v, y, &folded_y) == OK &&
           mail_address_same(&v->arena, folded_x, folded_y);
}

const char *verb_name_for_people(struct verb *v, const char *name)
{
    const char *domain = mail_address_domain(name);
    struct slice people;
    if (idn_to_unicode(&v->arena, slice_str(domain), &people) != OK || slice_eq_str(people, domain)) {
        return NULL;
    }
    return arena_printf(&v->arena, "%.*s%.*s", (int)(domain - name), name, (int)people.n, (const char *)people.p);
}
