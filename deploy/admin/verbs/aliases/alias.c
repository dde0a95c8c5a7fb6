#include "deploy/admin/verbs/aliases/alias.h"

#include <string.h>

#include "deploy/admin/verbs/aliases/alias_store.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/list.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "proto/base/minmax.h"

#define CHANGE_TRIES 200
#define OLD_NODE_PAGE 100

enum err verb_alias_read(struct verb *v, const char *address, struct arena *arena, struct verb_targets *out)
{
    struct dir_name name;
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    TRY(dir_name_parse_alias(arena, slice_str(address), &name));
    req.what = PB__READ_DIRECTORY_LIST__WHAT__ALIASES;
    req.alias = dir_name_text(arena, &name);
    TRY_ALLOC(req.alias);
    req.domain = (char *)(uintptr_t)mail_address_domain(req.alias);
    *out = (struct verb_targets){.n = 0};
    /* An older node begins at the domain's first alias, and is asked until its list has passed the address. */
    for (req.limit = 1;; req.limit = OLD_NODE_PAGE) {
        Pb__ReadDirectoryListResult *r;
        TRY(verb_list_read(v, req, arena, &r));
        for (size_t i = 0; i < r->n_items; i++) {
            req.after = r->items[i]->name;
            int order = slice_cmp(mail_address_split_str(req.after).local, name.local);
            if (order == 0) {
                *out = (struct verb_targets){r->items[i]->targets, r->items[i]->n_targets};
            }
            if (order >= 0) {
                return OK;
            }
        }
        if (!r->more || r->n_items == 0) {
            return OK;
        }
    }
}

enum err verb_alias_get(struct verb *v, const char *address, struct verb_targets *out)
{
    return verb_alias_read(v, address, &v->arena, out);
}

enum err verb_alias_get_domain(struct verb *v, const char *domain, struct verb_targets *out)
{
    const char *address = arena_printf(&v->arena, "@%s", domain);
    TRY_ALLOC(address);
    return verb_alias_get(v, address, out);
}

static bool targets_equal(const struct verb_targets *a, const struct verb_targets *b)
{
    bool equal = a->n == b->n;
    for (size_t i = 0; i < a->n && equal; i++) {
        equal = strcmp(a->list[i], b->list[i]) == 0;
    }
    return equal;
}

/* Sets *out_overtaken if another change came between the read and the write. */
static enum err alias_change_try(struct verb *v, Pb__OpAliasSet op, verb_alias_edit edit, void *user,
                                 bool *out_overtaken)
{
    struct verb_targets old;
    struct verb_targets made = {.n = 0};
    TRY(verb_alias_get(v, op.address, &old));
    TRY(edit(v, &old, &made, user));
    if (targets_equal(&old, &made)) {
        return OK;
    }
    const enum err e = verb_alias_store(v, op, &old, &made);
    *out_overtaken = e == ERR_STALE;
    return verb_tenant_refusal(v, e, op.address, (struct verb_growth){.aliases = 1});
}

static enum err alias_change(struct verb *v, const char *address, Pb__OpAliasSet *op, verb_alias_edit edit, void *user)
{
    op->address = (char *)(uintptr_t)address;
    op->compare = true;
    for (int i = 0; i < CHANGE_TRIES; i++) {
        /* An attempt at a large list takes megabytes, so each has an arena that is kept only if it is the last. */
        const struct arena earlier = v->arena;
        bool overtaken = false;
        arena_init(&v->arena, u64_minus(earlier.limit_bytes, earlier.used_bytes));
        const enum err e = alias_change_try(v, *op, edit, user, &overtaken);
        struct arena attempt = v->arena;
        v->arena = earlier;
        if (!overtaken) {
            arena_adopt(&v->arena, &attempt);
            return e;
        }
        arena_fini(&attempt);
    }
    return ERR_STALE;
}

enum err verb_alias_change_of(struct verb *v, const char *address, uint64_t forwarder, verb_alias_edit edit, void *user)
{
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    op.forwarder = forwarder;
    return alias_change(v, address, &op, edit, user);
}

enum err verb_alias_follow(struct verb *v, const char *address, verb_alias_edit edit, void *user)
{
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    op.keeps_origin = true;
    return alias_change(v, address, &op, edit, user);
}

enum err verb_alias_change(struct verb *v, const char *address, verb_alias_edit edit, void *user)
{
    return verb_alias_change_of(v, address, 0, edit, user);
}

struct replacement {
    const struct verb_targets *targets;
    struct verb_targets old;
};

static enum err replace_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    struct replacement *r = user;
    (void)v;
    r->old = *old;
    *made = *r->targets;
    return OK;
}

enum err verb_alias_replace(struct verb *v, const char *address, const struct verb_targets *targets,
                            struct verb_targets *out_old)
{
    struct replacement r = {.targets = targets};
    TRY(verb_alias_change(v, address, replace_edit, &r));
    if (out_old != NULL) {
        *out_old = r.old;
    }
    return OK;
}
