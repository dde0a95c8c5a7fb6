#include "deploy/admin/verbs/aliases/shorter_name.h"

#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/message/mail_address.h"

bool verb_freed_address_warn(struct verb *v, const char *address)
{
    const Pb__ReadResolveResult *r;
    const struct slice local = mail_address_split_str(address).local;
    if (detail_find_possible(local) == local.n || verb_resolve(v, address, &r) != OK || r->name_bytes == 0 ||
        r->name_bytes >= local.n) {
        return false;
    }
    address = verb_safe(&v->arena, address);
    verb_warn(
        v,
        CODED("alias.becomes_subaddress address shorter",
              "mail for %s goes to %.*s from now on, because the address is treated as a subaddress (like user+tag) of "
              "that shorter name"),
        address, (int)r->name_bytes, address);
    return true;
}

void verb_freed_address_warn_with(struct verb *v, const struct detail_delimiters *d, const char *address)
{
    const struct slice local = mail_address_split_str(address).local;
    if (detail_find_first(d, local) < local.n) {
        VERB_OWN_ARENA(v);
        verb_freed_address_warn(v, address);
    }
}

/* What the address has before its last delimiter, resolved. ERR_NOTFOUND: it stands for no name. */
static enum err shorter_name_find(struct verb *v, const char *address, const Pb__ReadResolveResult **out)
{
    const struct slice local = mail_address_split_str(address).local;
    struct detail_delimiters d;
    if (detail_find_possible(local) == local.n) {
        return ERR_NOTFOUND;
    }
    TRY(verb_delimiters(v, &d));
    const size_t at = detail_find_before(&d, local, local.n);
    if (at == 0 || at == local.n) {
        return ERR_NOTFOUND;
    }
    const char *shorter = arena_printf(&v->arena, "%.*s%s", (int)at, address, address + local.n);
    TRY_ALLOC(shorter);
    TRY(verb_resolve(v, shorter, out));
    return (*out)->name_bytes > 0 ? OK : ERR_NOTFOUND;
}

static bool lead_to_same_user(const Pb__ReadResolveResult *a, const Pb__ReadResolveResult *b)
{
    return a->n_targets == 1 && b->n_targets == 1 && a->targets[0]->account != 0 &&
           a->targets[0]->account == b->targets[0]->account;
}

void verb_taken_address_warn(struct verb *v, const char *address)
{
    const Pb__ReadResolveResult *shorter;
    const Pb__ReadResolveResult *whole;
    if (shorter_name_find(v, address, &shorter) != OK || verb_resolve(v, address, &whole) != OK ||
        lead_to_same_user(shorter, whole)) {
        return;
    }
    address = verb_safe(&v->arena, address);
    verb_warn(
        v,
        CODED("alias.not_subaddress address shorter",
              "mail for %s does not go to %.*s, although the address looks like a subaddress (like user+tag) of that "
              "shorter name"),
        address, (int)shorter->name_bytes, address);
}
