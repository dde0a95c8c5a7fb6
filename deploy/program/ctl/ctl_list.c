#include "deploy/program/ctl/ctl_list.h"

#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include <stdio.h>

#define PAGE 500

enum err ctl_list_visit(struct ctl *c, Pb__ReadDirectoryList__What what, const char *domain,
                        enum err (*visit)(struct ctl *c, const Pb__DirectoryItem *item, void *user), void *user)
{
    char after[512] = "";
    for (;;) {
        Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
        ProtobufCMessage *reply = NULL;
        req.what = what;
        req.after = after;
        req.limit = PAGE;
        req.domain = (char *)(uintptr_t)domain;
        TRY(ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIRECTORY_LIST, &req.base, &reply));
        Pb__ReadDirectoryListResult *r = (Pb__ReadDirectoryListResult *)(void *)reply;
        for (size_t i = 0; i < r->n_items; i++) {
            TRY(visit(c, r->items[i], user));
        }
        if (!r->more || r->n_items == 0) {
            return OK;
        }
        snprintf(after, sizeof(after), "%s", r->items[r->n_items - 1]->name);
        arena_reset(&c->arena);
    }
}

struct printer {
    void (*print)(struct ctl *c, const Pb__DirectoryItem *item);
};

static enum err print_item(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    const struct printer *p = user;
    p->print(c, item);
    if (ferror(stdout)) { /* nobody gets the rest */
        return ERR_IO;
    }
    return OK;
}

int ctl_list(struct ctl *c, const char *verb, Pb__ReadDirectoryList__What what, const char *domain,
             void (*print)(struct ctl *c, const Pb__DirectoryItem *item))
{
    const char *stored;
    enum err e = OK;
    if (domain[0] != '\0') {
        e = ctl_domain_find(c, domain, &stored);
    }
    if (e != OK) {
        return ctl_missing(verb, domain, e, CTL_NO_SUCH_DOMAIN);
    }
    ctl_out_list(c, NULL);
    e = ctl_list_visit(c, what, domain, print_item, &(struct printer){print});
    if (e != OK && !ferror(stdout)) { /* that is told when the command has ended */
        return ctl_fail(verb, domain, e);
    }
    ctl_out_end(c);
    return 0;
}
