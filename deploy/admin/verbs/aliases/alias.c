#include "deploy/admin/verbs/aliases/alias.h"

#include <string.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

#define CHANGE_TRIES 50
#define OLD_NODE_PAGE 100

enum err verb_alias_get(struct verb *v, const char *address, struct verb_targets *out)
{
    struct dir_name name;
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    TRY(dir_name_parse_alias(&v->arena, slice_str(address), &name));
    req.what = PB__READ_DIRECTORY_LIST__WHAT__ALIASES;
    req.alias = dir_name_text(&v->arena, &name);
    TRY_ALLOC(req.alias);
    req.domain = (char *)(uintptr_t)mail_address_domain(req.alias);
    *out = (struct verb_targets){.n = 0};
    /* An older node begins at the domain's first alias, and is asked until its list has passed the address. */
    for (req.limit = 1;; req.limit = OLD_NODE_PAGE) {
        ProtobufCMessage *reply = NULL;
        TRY(verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_DIRECTORY_LIST, &req.base, &reply));
        const Pb__ReadDirectoryListResult *r = (const Pb__ReadDirectoryListResult *)(const void *)reply;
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

enum err verb_alias_get_domain(struct verb *v, const char *domain, struct verb_targets *out)
{
    const char *address = arena_printf(&v->arena, "@%s", domain);
    TRY_ALLOC(address);
    return verb_alias_get(v, address, out);
}

const char *verb_targets_domain(const struct verb_targets *t)
{
    if (t->n == 0 || !mail_address_is_whole_domain(t->list[0])) {
        return NULL;
    }
    return t->list[0] + 1;
}

size_t verb_targets_find(struct verb *v, const struct verb_targets *t, const char *address)
{
    size_t i = 0;
    while (i < t->n && !mail_address_same(&v->arena, slice_str(t->list[i]), slice_str(address))) {
        i++;
    }
    return i;
}

enum err verb_targets_add(struct verb *v, struct verb_targets *t, const char *address)
{
    if (verb_targets_find(v, t, address) < t->n) {
        return OK;
    }
    if (t->n == DIR_TARGETS_MAX) {
        return ERR_LIMIT;
    }
    if (t->n == 0) {
        t->list = arena_calloc(&v->arena, DIR_TARGETS_MAX, sizeof(*t->list));
    }
    TRY_ALLOC(t->list);
    t->list[t->n++] = (char *)(uintptr_t)address;
    return OK;
}

const char *verb_targets_text(struct verb *v, const struct verb_targets *t)
{
    SCOPED_BUF(text, SIZE_MAX / 2);
    for (size_t i = 0; i < t->n; i++) {
        if (buf_printf(&text, " %s", t->list[i]) != OK) {
            return NULL;
        }
    }
    return arena_slice_str(&v->arena, slice_sub(buf_slice(&text), 1, text.len));
}

/* op: with all but the targets. */
static enum err alias_write(struct verb *v, const char *address, Pb__OpAliasSet op, const struct verb_targets *old,
                            const struct verb_targets *made)
{
    const char *before = verb_targets_text(v, old);
    const char *after = verb_targets_text(v, made);
    if (before != NULL && after != NULL && strcmp(before, after) == 0) {
        return OK;
    }
    op.address = (char *)(uintptr_t)address;
    op.targets = made->list;
    op.n_targets = made->n;
    op.remove = made->n == 0;
    op.compare = true;
    op.expected = old->list;
    op.n_expected = old->n;
    verb_audit(v, address, before, after);
    enum err e = verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_ALIAS_SET, &op.base, NULL);
    return verb_tenant_refusal(v, e, address, (struct verb_growth){.aliases = 1});
}

static enum err alias_change(struct verb *v, const char *address, const Pb__OpAliasSet *op, verb_alias_edit edit,
                             void *user)
{
    enum err e = ERR_STALE;
    for (int i = 0; i < CHANGE_TRIES && e == ERR_STALE; i++) {
        struct verb_targets old;
        struct verb_targets made = {.n = 0};
        TRY(verb_alias_get(v, address, &old));
        TRY(edit(v, &old, &made, user));
        e = alias_write(v, address, *op, &old, &made);
    }
    return e;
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
