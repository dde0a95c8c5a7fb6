#include "deploy/program/ctl/ctl_users.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_list.h"
#include "deploy/program/ctl/ctl_parallel.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define PAGE_USERS 2000

struct listed {
    struct shard_id shard;
    struct account_id account;
    bool exists;
    struct ctl_user user;
};

/* Names are gathered, their accounts are read together, and then they are visited. */
struct page {
    ctl_users_visit visit;
    void *user;
    size_t n;
    struct listed users[PAGE_USERS];
};

static enum err listed_read(struct ctl *c, size_t i, void *user)
{
    struct listed *l = &((struct page *)user)->users[i];
    const Pb__ReadAccountResult *r;
    SCOPED_BUF(hash, sizeof(l->user.hash) - 1);
    enum err e = ctl_account_read(c, l->shard, l->account, &r);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    TRY(credentials_export(r->credentials, &hash));
    if (hash.len > 0) {
        memcpy(l->user.hash, buf_slice(&hash).p, hash.len);
    }
    l->exists = true;
    l->user.scheme = credentials_scheme_of(r->credentials);
    l->user.quota = (struct ctl_quota){.bytes = r->quota_bytes, .messages = r->quota_messages};
    l->user.disabled = r->disabled;
    return OK;
}

static enum err page_visit(struct ctl *c, struct page *p)
{
    TRY(ctl_parallel(c, "", CTL_CALLERS, p->n, listed_read, p));
    for (size_t i = 0; i < p->n; i++) {
        if (p->users[i].exists) {
            TRY(p->visit(c, &p->users[i].user, p->user));
        }
    }
    p->n = 0;
    return OK;
}

static enum err name_gather(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    struct page *p = user;
    struct listed *l = &p->users[p->n++];
    *l = (struct listed){.shard = {item->shard}, .account = {item->account}};
    snprintf(l->user.name, sizeof(l->user.name), "%s", item->name);
    if (p->n == PAGE_USERS) {
        return page_visit(c, p);
    }
    return OK;
}

static void page_free(struct page **p)
{
    mem_free(*p);
}

enum err ctl_users_walk(struct ctl *c, const char *domain, ctl_users_visit visit, void *user)
{
    SCOPED(page_free) struct page *p = mem_zalloc(sizeof(*p));
    if (p == NULL) {
        return ERR_NOMEM;
    }
    p->visit = visit;
    p->user = user;
    TRY(ctl_list_visit(c, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, domain, name_gather, p));
    return page_visit(c, p);
}
