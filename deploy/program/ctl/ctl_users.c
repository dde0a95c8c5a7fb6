#include "deploy/program/ctl/ctl_users.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_batch.h"
#include "deploy/program/ctl/ctl_list.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define PAGE_USERS 16000 /* enough for several accounts of each shard */

struct listed {
    bool exists;
    struct ctl_user user;
};

/* Names are gathered, their accounts are read together, and then they are visited. */
struct page {
    ctl_users_visit visit;
    void *user;
    size_t n;
    struct ctl_batch_item accounts[PAGE_USERS];
    struct listed users[PAGE_USERS];
};

static enum err listed_note(struct ctl *c, size_t i, const Pb__ReadAccountResult *r, void *user)
{
    struct listed *l = &((struct page *)user)->users[i];
    SCOPED_BUF(hash, sizeof(l->user.hash) - 1);
    (void)c;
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
    const struct ctl_batch_reader reader = {
        .threads = CTL_CALLERS, .credentials = true, .user = p, .visit = listed_note};
    TRY(ctl_batch_read(c, &reader, p->accounts, p->n));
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
    p->accounts[p->n] = (struct ctl_batch_item){{item->shard}, {item->account}, p->n};
    struct listed *l = &p->users[p->n++];
    *l = (struct listed){.exists = false};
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
