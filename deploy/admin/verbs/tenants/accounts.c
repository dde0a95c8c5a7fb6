#include "deploy/admin/verbs/tenants/accounts.h"

#include <stdio.h>

#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/context/own_arena.h"

#define CURSOR_BYTES 512

static enum err account_note(struct verb *v, size_t i, const Pb__ReadAccountResult *account, void *user)
{
    struct verb_domain_account *page = user;
    (void)v;
    page[i].quota_bytes = account->quota_bytes;
    page[i].used_bytes = account->used_bytes;
    page[i].used_messages = account->used_messages;
    return OK;
}

static enum err accounts_page(struct verb *v, const Pb__ReadDirectoryListResult *names, verb_accounts_visit visit,
                              void *user)
{
    struct verb_domain_account *page = arena_calloc(&v->arena, names->n_items, sizeof(*page));
    struct verb_batch_item *items = arena_calloc(&v->arena, names->n_items, sizeof(*items));
    const struct verb_batch_reader reader = {.threads = VERB_CALLERS, .user = page, .visit = account_note};
    if (page == NULL || items == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < names->n_items; i++) {
        page[i].item = names->items[i];
        items[i] = (struct verb_batch_item){
            .shard = {names->items[i]->shard}, .account = {names->items[i]->account}, .index = i};
    }
    TRY(verb_batch_read(v, &reader, items, names->n_items));
    return visit(v, page, names->n_items, user);
}

static enum err accounts_pages(struct verb *v, const char *domain, verb_accounts_visit visit, void *user)
{
    char after[CURSOR_BYTES] = "";
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    req.what = PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS;
    req.domain = (char *)(uintptr_t)domain;
    req.after = after;
    req.limit = VERB_ACCOUNTS_PAGE;
    for (;;) {
        const Pb__ReadDirectoryListResult *r = NULL;
        TRY(verb_directory_call(v, rpc_directory_list(&req, &r)));
        if (r->n_items > 0) {
            TRY(accounts_page(v, r, visit, user));
        }
        if (!r->more || r->n_items == 0) {
            return OK;
        }
        snprintf(after, sizeof(after), "%s", r->items[r->n_items - 1]->name);
        arena_reset(&v->arena);
    }
}

/* The pages get an arena of their own, so the caller keeps what it has allocated. */
enum err verb_domain_accounts(struct verb *v, const char *domain, verb_accounts_visit visit, void *user)
{
    VERB_OWN_ARENA(v);
    return accounts_pages(v, domain, visit, user);
}
