#include "deploy/program/ctl/ctl_names.h"

#include <stdio.h>
#include <string.h>

#include "deploy/program/ctl/ctl_input.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/name.h"

enum err ctl_resolve(struct ctl *c, const char *address, const Pb__ReadResolveResult **out)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    ProtobufCMessage *reply = NULL;
    req.address = (char *)(uintptr_t)address;
    TRY(ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_RESOLVE, &req.base, &reply));
    *out = (const Pb__ReadResolveResult *)(const void *)reply;
    return OK;
}

enum err ctl_domain_find(struct ctl *c, const char *domain, const char **out)
{
    struct dir_spellings all;
    TRY(dir_domain_spellings(&c->arena, slice_str(domain), &all));
    for (size_t i = 0; i < all.n; i++) {
        const Pb__ReadResolveResult *r;
        const char *spelling = arena_slice_str(&c->arena, all.list[i]);
        const char *probe = spelling == NULL ? NULL : arena_printf(&c->arena, "postmaster@%s", spelling);
        if (probe == NULL) {
            return ERR_NOMEM;
        }
        TRY(ctl_resolve(c, probe, &r));
        if (r->kind != PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
            /* An older node answers without the spelling, since it knows only this one. */
            *out = r->domain[0] != '\0' ? r->domain : spelling;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err ctl_domain_new(struct ctl *c, const char *domain, const char **out)
{
    struct slice ascii;
    enum err e = idn_to_ascii(&c->arena, slice_str(domain), &ascii);
    if (e == ERR_INVAL) {
        *out = domain;
        return OK;
    }
    TRY(e);
    *out = arena_slice_str(&c->arena, ascii);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err ctl_name(struct ctl *c, const char *address, char **out)
{
    struct mail_address parts = mail_address_split_str(address);
    const char *domain = parts.has_at ? mail_address_domain(address) : "";
    if (domain[0] != '\0') { /* otherwise the node reports what is wrong */
        enum err e = ctl_domain_find(c, domain, &domain);
        if (e == ERR_NOTFOUND) {
            e = ctl_domain_new(c, domain, &domain);
        }
        TRY(e);
    }
    *out = arena_printf(&c->arena, "%.*s%s", (int)(strlen(address) - parts.domain.n), address, domain);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err ctl_account_find(struct ctl *c, const char *address, const Pb__ResolvedTarget **out)
{
    const Pb__ReadResolveResult *r;
    struct dir_name name;
    TRY(ctl_resolve(c, address, &r));
    if (dir_name_parse(&c->arena, slice_str(address), &name) == OK) { /* names are stored in NFC */
        address = dir_name_text(&c->arena, &name);
    }
    if (address == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        if (mail_address_same(&c->arena, slice_str(r->targets[i]->name), slice_str(address))) {
            *out = r->targets[i];
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

int ctl_user_missing(struct ctl *c, const char *verb, const char *address, enum err e)
{
    const Pb__ReadResolveResult *r;
    char why[600] = CTL_NO_USER;
    if (e == ERR_NOTFOUND && ctl_resolve(c, address, &r) == OK && r->n_targets > 0 && r->targets[0]->account != 0) {
        snprintf(why, sizeof(why), "it is no user's own address, but leads to %s", r->targets[0]->name);
    }
    return ctl_missing(verb, address, e, why);
}

bool ctl_name_same(struct ctl *c, const char *x, const char *y)
{
    struct slice folded_x;
    struct slice folded_y;
    return name_casefold(&c->arena, slice_str(x), &folded_x) == OK &&
           name_casefold(&c->arena, slice_str(y), &folded_y) == OK && mail_address_same(&c->arena, folded_x, folded_y);
}

const char *ctl_name_for_people(struct ctl *c, const char *name)
{
    const char *domain = mail_address_domain(name);
    struct slice people;
    if (idn_to_unicode(&c->arena, slice_str(domain), &people) != OK || slice_eq_str(people, domain)) {
        return NULL;
    }
    return arena_printf(&c->arena, "%.*s%.*s", (int)(domain - name), name, (int)people.n, (const char *)people.p);
}
