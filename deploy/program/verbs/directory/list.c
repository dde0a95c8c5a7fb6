#include "deploy/program/verbs/directory/list.h"

#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include <stdio.h>

#define PAGE 500

enum err verb_list_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                         enum err (*visit)(struct verb *v, const Pb__DirectoryItem *item, void *user), void *user)
{
    char after[512] = "";
    for (;;) {
        Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
        ProtobufCMessage *reply = NULL;
        req.what = what;
        req.after = after;
        req.limit = PAGE;
        req.domain = (char *)(uintptr_t)domain;
        TRY(verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_DIRECTORY_LIST, &req.base, &reply));
        Pb__ReadDirectoryListResult *r = (Pb__ReadDirectoryListResult *)(void *)reply;
        for (size_t i = 0; i < r->n_items; i++) {
            TRY(visit(v, r->items[i], user));
        }
        if (!r->more || r->n_items == 0) {
            return OK;
        }
        snprintf(after, sizeof(after), "%s", r->items[r->n_items - 1]->name);
        arena_reset(&v->arena);
    }
}

struct printer {
    void (*print)(struct verb *v, const Pb__DirectoryItem *item);
};

static enum err print_item(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    const struct printer *p = user;
    p->print(v, item);
    if (ferror(stdout)) { /* nobody gets the rest */
        return ERR_IO;
    }
    return OK;
}

int old_list(struct verb *v, const char *command, Pb__ReadDirectoryList__What what, const char *domain,
             void (*print)(struct verb *v, const Pb__DirectoryItem *item))
{
    const char *stored;
    enum err e = OK;
    if (domain[0] != '\0') {
        e = verb_domain_find(v, domain, &stored);
    }
    if (e != OK) {
        return old_missing(command, domain, e, VERB_NO_SUCH_DOMAIN);
    }
    ctl_out_list(v, NULL);
    e = verb_list_visit(v, what, domain, print_item, &(struct printer){print});
    if (e != OK && !ferror(stdout)) { /* that is told when the command has ended */
        return old_fail(command, domain, e);
    }
    ctl_out_end(v);
    return 0;
}
