#include "deploy/program/ctl/ctl_alias.h"

#include <string.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"

#define CHANGE_TRIES 50
#define OLD_NODE_PAGE 100

enum err ctl_alias_get(struct ctl *c, const char *address, struct ctl_targets *out)
{
    struct dir_name name;
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    TRY(dir_name_parse_alias(&c->arena, slice_str(address), &name));
    req.what = PB__READ_DIRECTORY_LIST__WHAT__ALIASES;
    req.alias = dir_name_text(&c->arena, &name);
    if (req.alias == NULL) {
        return ERR_NOMEM;
    }
    req.domain = (char *)(uintptr_t)mail_address_domain(req.alias);
    *out = (struct ctl_targets){.n = 0};
    /* An older node begins at the domain's first alias, and is asked until its list has passed the address. */
    for (req.limit = 1;; req.limit = OLD_NODE_PAGE) {
        ProtobufCMessage *reply = NULL;
        TRY(ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIRECTORY_LIST, &req.base, &reply));
        const Pb__ReadDirectoryListResult *r = (const Pb__ReadDirectoryListResult *)(const void *)reply;
        for (size_t i = 0; i < r->n_items; i++) {
            req.after = r->items[i]->name;
            int order = slice_cmp(mail_address_split_str(req.after).local, name.local);
            if (order == 0) {
                *out = (struct ctl_targets){r->items[i]->targets, r->items[i]->n_targets};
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

enum err ctl_alias_get_domain(struct ctl *c, const char *domain, struct ctl_targets *out)
{
    const char *address = arena_printf(&c->arena, "@%s", domain);
    if (address == NULL) {
        return ERR_NOMEM;
    }
    return ctl_alias_get(c, address, out);
}

const char *ctl_targets_domain(const struct ctl_targets *t)
{
    if (t->n == 0 || !mail_address_is_whole_domain(t->list[0])) {
        return NULL;
    }
    return t->list[0] + 1;
}

size_t ctl_targets_find(struct ctl *c, const struct ctl_targets *t, const char *address)
{
    size_t i = 0;
    while (i < t->n && !mail_address_same(&c->arena, slice_str(t->list[i]), slice_str(address))) {
        i++;
    }
    return i;
}

enum err ctl_targets_add(struct ctl *c, struct ctl_targets *t, const char *address)
{
    if (ctl_targets_find(c, t, address) < t->n) {
        return OK;
    }
    if (t->n == DIR_TARGETS_MAX) {
        return ERR_LIMIT;
    }
    if (t->n == 0) {
        t->list = arena_calloc(&c->arena, DIR_TARGETS_MAX, sizeof(*t->list));
    }
    if (t->list == NULL) {
        return ERR_NOMEM;
    }
    t->list[t->n++] = (char *)(uintptr_t)address;
    return OK;
}

const char *ctl_targets_text(struct ctl *c, const struct ctl_targets *t)
{
    SCOPED_BUF(text, SIZE_MAX / 2);
    for (size_t i = 0; i < t->n; i++) {
        if (buf_printf(&text, " %s", t->list[i]) != OK) {
            return NULL;
        }
    }
    return arena_slice_str(&c->arena, slice_sub(buf_slice(&text), 1, text.len));
}

static enum err alias_write(struct ctl *c, const char *address, const struct ctl_targets *old,
                            const struct ctl_targets *made)
{
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    const char *before = ctl_targets_text(c, old);
    const char *after = ctl_targets_text(c, made);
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
    ctl_audit(c, address, before, after);
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_ALIAS_SET, &op.base, NULL);
}

enum err ctl_alias_change(struct ctl *c, const char *address, ctl_alias_edit edit, void *user)
{
    enum err e = ERR_STALE;
    for (int i = 0; i < CHANGE_TRIES && e == ERR_STALE; i++) {
        struct ctl_targets old;
        struct ctl_targets made = {.n = 0};
        TRY(ctl_alias_get(c, address, &old));
        TRY(edit(c, &old, &made, user));
        e = alias_write(c, address, &old, &made);
    }
    return e;
}

struct replacement {
    const struct ctl_targets *targets;
    struct ctl_targets old;
};

static enum err replace_edit(struct ctl *c, const struct ctl_targets *old, struct ctl_targets *made, void *user)
{
    struct replacement *r = user;
    (void)c;
    r->old = *old;
    *made = *r->targets;
    return OK;
}

enum err ctl_alias_replace(struct ctl *c, const char *address, const struct ctl_targets *targets,
                           struct ctl_targets *out_old)
{
    struct replacement r = {.targets = targets};
    TRY(ctl_alias_change(c, address, replace_edit, &r));
    if (out_old != NULL) {
        *out_old = r.old;
    }
    return OK;
}
