#include "deploy/admin/verbs/accounts/walk.h"

#include <stdio.h>

#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/directory/list.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define PAGE_USERS 16000 /* enough for several accounts of each shard */

struct listed {
    bool exists;
    struct verb_user user;
};

/* Names are gathered, their accounts are read together, and then they are visited. */
struct page {
    verb_users_visit visit;
    void *user;
    size_t n;
    struct verb_batch_item accounts[PAGE_USERS];
    struct listed users[PAGE_USERS];
};

static enum err listed_note(struct verb *v, size_t i, const Pb__ReadAccountResult *r, void *user)
{
    struct listed *l = &((struct page *)user)->users[i];
    SCOPED_BUF(hash, sizeof(l->user.hash) - 1);
    (void)v;
    TRY(credentials_export(r->credentials, &hash));
    if (hash.len > 0) {
        memcpy(l->user.hash, buf_slice(&hash).p, hash.len);
    }
    l->exists = true;
    l->user.scheme = credentials_scheme_of(r->credentials);
    properties_of_account(r, l->user.values);
    if (r->remote != NULL && (r->remote->remote || r->remote->frozen)) {
        snprintf(l->user.needed_source, sizeof(l->user.needed_source), "%s", r->remote->source);
    }
    l->user.password_off = r->credentials != NULL && r->credentials->password_off;
    return OK;
}

static enum err walk_page_visit(struct verb *v, struct page *p)
{
    const struct verb_batch_reader reader = {
        .threads = VERB_CALLERS, .credentials = true, .user = p, .visit = listed_note};
    TRY(verb_batch_read(v, &reader, p->accounts, p->n));
    for (size_t i = 0; i < p->n; i++) {
        if (p->users[i].exists) {
            TRY(p->visit(v, &p->users[i].user, p->user));
        }
    }
    p->n = 0;
    return OK;
}

static enum err name_gather(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct page *p = user;
    p->accounts[p->n] = (struct verb_batch_item){{item->shard}, {item->account}, p->n};
    struct listed *l = &p->users[p->n++];
    *l = (struct listed){.exists = false};
    snprintf(l->user.name, sizeof(l->user.name), "%s", item->name);
    if (p->n == PAGE_USERS) {
        return walk_page_visit(v, p);
    }
    return OK;
}

static void page_free(struct page **p)
{
    mem_free(*p);
}

enum err verb_users_walk(struct verb *v, const char *domain, verb_users_visit visit, void *user)
{
    SCOPED(page_free) struct page *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->visit = visit;
    p->user = user;
    TRY(verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, domain, name_gather, p));
    return walk_page_visit(v, p);
}
