#include "deploy/admin/verbs/access/scope.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/result.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/name.h"

#define NAME_BYTES 512
#define USER_NAMES_BYTES_MAX ((size_t)1 << 30)
#define DOMAINS_AT_ONCE 500
#define LARGE_LIST_CALLS 3 /* A list can have 3 MB, so a page of the API takes only a few. */
#define PAGE_CALLS_MAX 10  /* for a page of the API */

enum err verb_in_view(struct verb *v, const char *name, bool *out)
{
    const struct verb_principal *who = verb_principal(v);
    if (who->role != ROLE_USER) {
        return verb_in_scope(v, name, out);
    }
    const char *neighbour = arena_printf(&v->arena, "%.*s@%s", (int)mail_address_split_str(who->scope).local.n,
                                         who->scope, mail_address_domain(name));
    TRY_ALLOC(neighbour);
    return verb_in_scope(v, neighbour, out);
}

enum err verb_names_in_view(struct verb *v, struct verb_texts names, struct verb_texts *out)
{
    struct verb_texts seen = {.list = arena_calloc(&v->arena, names.n + 1, sizeof(char *))};
    TRY_ALLOC(seen.list);
    for (size_t i = 0; i < names.n; i++) {
        bool in_view;
        TRY(verb_in_view(v, names.list[i], &in_view));
        if (in_view) {
            seen.list[seen.n++] = names.list[i];
        }
    }
    *out = seen;
    return OK;
}

/* --- a walk through one domain, those of a tenant, or all --- */

/* It lies outside the arena, which is reset between calls. */
struct name_walk {
    Pb__ReadDirectoryList__What what;
    uint64_t tenant;                /* 0: `domain` counts */
    char domain[NAME_BYTES];        /* empty: all */
    char domains_after[NAME_BYTES]; /* the tenant's domains up to this one are done */
    char search[NAME_BYTES];
    char after[NAME_BYTES];
    struct verb_texts targets; /* aliases without one of these may be left out */
    bool teams;                /* so may users who are no teams */
    bool display_names;        /* users come with them, and the search matches them */
    bool ended;
};

static struct name_walk walk_of_view(const struct verb *v, Pb__ReadDirectoryList__What what)
{
    const struct verb_principal *who = verb_principal(v);
    struct name_walk w = {.what = what};
    if (who->role == ROLE_TENANT) {
        w.tenant = who->tenant_id;
    } else if (verb_is_scoped(v) && who->scope != NULL) {
        snprintf(w.domain, sizeof(w.domain), "%s", mail_address_domain(who->scope));
    }
    w.ended = verb_is_scoped(v) && w.tenant == 0 && w.domain[0] == '\0';
    return w;
}

/* out_next: where the tenant's further domains begin; empty if there are none. */
static enum err walk_domains_read(struct verb *v, const struct name_walk *w, Pb__ReadDirectoryList *io,
                                  const char **out_next)
{
    const Pb__ReadDomainsResult *r;
    TRY(verb_tenant_domains(v, w->tenant, w->domains_after, DOMAINS_AT_ONCE, &r));
    io->domains = arena_calloc(&v->arena, r->n_domains + 1, sizeof(*io->domains));
    TRY_ALLOC(io->domains);
    for (; io->n_domains < r->n_domains; io->n_domains++) {
        io->domains[io->n_domains] = r->domains[io->n_domains]->name;
    }
    *out_next = r->next;
    return OK;
}

/* An older node does not search, has no display names, and does not say where it has stopped. */
static void walk_advance(struct name_walk *w, Pb__ReadDirectoryListResult *io)
{
    size_t found = 0;
    if (io->last[0] != '\0') {
        snprintf(w->after, sizeof(w->after), "%s", io->last);
    } else if (io->n_items > 0) {
        snprintf(w->after, sizeof(w->after), "%s", io->items[io->n_items - 1]->name);
    }
    for (size_t i = 0; i < io->n_items; i++) {
        if (io->items[i]->display_name[0] != '\0' || strstr(io->items[i]->name, w->search) != NULL) {
            io->items[found++] = io->items[i];
        }
    }
    io->n_items = found;
}

static enum err walk_next(struct verb *v, struct name_walk *w, size_t limit, const Pb__ReadDirectoryListResult **out)
{
    static const Pb__ReadDirectoryListResult none = PB__READ_DIRECTORY_LIST_RESULT__INIT;
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    Pb__ReadDirectoryListResult *page;
    const char *next_domains = "";
    *out = &none;
    req.what = w->what;
    req.domain = w->domain;
    req.search = w->search;
    req.display_names = w->display_names;
    req.after = w->after;
    req.targets = w->targets.list;
    req.n_targets = w->targets.n;
    req.teams = w->teams;
    req.limit = (uint32_t)size_min(limit, VERB_PAGE_ROWS_MAX);
    if (w->tenant != 0) {
        TRY(walk_domains_read(v, w, &req, &next_domains));
    }
    if (w->tenant == 0 || req.n_domains > 0) {
        TRY(verb_list_read(v, req, &v->arena, &page));
        walk_advance(w, page);
        *out = page;
    }
    if (!(*out)->more) {
        snprintf(w->domains_after, sizeof(w->domains_after), "%s", next_domains);
        w->ended = next_domains[0] == '\0';
    }
    return OK;
}

static enum err walk_visit(struct verb *v, struct name_walk *w, verb_item_visit visit, void *user)
{
    while (!w->ended) {
        const Pb__ReadDirectoryListResult *r;
        TRY(walk_next(v, w, VERB_PAGE_ROWS_MAX, &r));
        for (size_t i = 0; i < r->n_items; i++) {
            TRY(visit(v, r->items[i], user));
        }
        if (!w->ended) {
            arena_reset(&v->arena);
        }
    }
    return OK;
}

enum err verb_view_visit(struct verb *v, Pb__ReadDirectoryList__What what, verb_item_visit visit, void *user)
{
    struct name_walk w = walk_of_view(v, what);
    return walk_visit(v, &w, visit, user);
}

enum err verb_tenant_visit(struct verb *v, uint64_t tenant, Pb__ReadDirectoryList__What what, verb_item_visit visit,
                           void *user)
{
    return walk_visit(v, &(struct name_walk){.what = what, .tenant = tenant, .ended = tenant == 0}, visit, user);
}

/* --- aliases by their targets --- */

enum err verb_view_referrers_visit(struct verb *v, struct verb_texts targets, verb_item_visit visit, void *user)
{
    struct name_walk w = walk_of_view(v, PB__READ_DIRECTORY_LIST__WHAT__ALIASES);
    w.targets = targets;
    return walk_visit(v, &w, visit, user);
}

enum err verb_tenant_referrers_visit(struct verb *v, uint64_t tenant, struct verb_texts targets, verb_item_visit visit,
                                     void *user)
{
    struct name_walk w = {
        .what = PB__READ_DIRECTORY_LIST__WHAT__ALIASES, .tenant = tenant, .targets = targets, .ended = tenant == 0};
    return walk_visit(v, &w, visit, user);
}

enum err verb_all_referrers_visit(struct verb *v, struct verb_texts targets, verb_item_visit visit, void *user)
{
    struct name_walk w = {.what = PB__READ_DIRECTORY_LIST__WHAT__ALIASES, .targets = targets};
    return walk_visit(v, &w, visit, user);
}

/* --- users' settings --- */

struct user_names {
    struct arena texts;
    struct buf list; /* char * each */
};

static void user_names_fini(struct user_names *names)
{
    arena_fini(&names->texts);
    buf_fini(&names->list);
}

static enum err user_name_add(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct user_names *names = user;
    const char *name = arena_strdup(&names->texts, item->name);
    (void)v;
    TRY_ALLOC(name);
    return buf_append(&names->list, &name, sizeof(name));
}

enum err verb_users_settings_visit(struct verb *v, uint64_t tenant, Pb__SettingKind kind, verb_setting_visit visit,
                                   void *user)
{
    SCOPED(user_names_fini) struct user_names names = {.list.len = 0};
    arena_init(&names.texts, USER_NAMES_BYTES_MAX);
    buf_init(&names.list, USER_NAMES_BYTES_MAX);
    if (tenant != 0) {
        TRY(verb_tenant_visit(v, tenant, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, user_name_add, &names));
    } else if (verb_is_scoped(v)) {
        TRY(verb_view_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, user_name_add, &names));
    } else {
        return verb_setting_list(v, kind, visit, user);
    }
    const struct verb_texts all = {(char **)(void *)names.list.base, names.list.len / sizeof(char *)};
    return verb_setting_list_named(v, kind, all, visit, user);
}

/* --- a verb's page --- */

static enum err walk_search_take(struct verb *v, struct name_walk *w)
{
    struct slice folded;
    const struct slice given = slice_trim(slice_str(verb_text(v, "search")));
    if (given.n == 0) {
        return OK;
    }
    if (given.n > DIR_ADDRESS_BYTES_MAX || name_casefold(&v->arena, given, &folded) != OK ||
        folded.n >= sizeof(w->search)) {
        return verb_refuse(
            v, "search",
            CODED("value.search", "the search text is too long, or contains characters that no address can contain"));
    }
    snprintf(w->search, sizeof(w->search), "%.*s", (int)folded.n, (const char *)folded.p);
    return OK;
}

static enum err walk_after_take(struct verb *v, const char *after, struct name_walk *w)
{
    struct dir_name name;
    if (after[0] != '\0' && dir_name_parse_alias(&v->arena, slice_str(after), &name) != OK) {
        return verb_refuse(
            v, "after",
            CODED("page.address_cursor", "the cursor must be an address; use the one that the previous page returned"));
    }
    snprintf(w->after, sizeof(w->after), "%s", after);
    return OK;
}

enum err verb_view_page_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                              verb_item_visit visit, void *user)
{
    struct name_walk w = walk_of_view(v, what);
    TRY(walk_after_take(v, verb_text_or(v, "after", ""), &w));
    if (domain[0] != '\0') {
        snprintf(w.domain, sizeof(w.domain), "%s", domain);
        w.tenant = 0;
    }
    for (size_t left = verb_page_limit(v); !w.ended && left > 0;) {
        const Pb__ReadDirectoryListResult *r;
        arena_reset(&v->arena);
        TRY(walk_next(v, &w, left, &r));
        for (size_t i = 0; i < r->n_items; i++) {
            TRY(visit(v, r->items[i], user));
        }
        left -= size_min(left, r->n_items);
    }
    if (w.ended) {
        return OK;
    }
    return verb_next(v, w.after);
}

static enum err walk_params_take(struct verb *v, const char *after, struct name_walk *w)
{
    const char *domain;
    TRY(walk_after_take(v, after, w));
    if (verb_given(v, "domain")) {
        TRY(verb_domain_find(v, verb_text(v, "domain"), &domain));
        snprintf(w->domain, sizeof(w->domain), "%s", domain);
        w->tenant = 0;
    }
    w->display_names = true;
    return walk_search_take(v, w);
}

static enum err walk_page(struct verb *v, struct name_walk w, verb_items_give give)
{
    size_t left = verb_page_limit(v);
    size_t calls = 0;
    TRY(walk_params_take(v, verb_text_or(v, "after", ""), &w));
    while (!w.ended && left > 0 && (calls < PAGE_CALLS_MAX || verb_form(v) != FORM_DATA)) {
        const Pb__ReadDirectoryListResult *r;
        arena_reset(&v->arena);
        TRY(walk_next(v, &w, left, &r));
        TRY(give(v, r->items, r->n_items));
        left -= size_min(left, r->n_items);
        calls += r->more != 0; /* only those leave a cursor that lies further on */
        if (r->n_items > 0 && r->items[0]->targets_total > 0) {
            calls += LARGE_LIST_CALLS;
        }
        if (!w.ended) {
            TRY(verb_flush(v));
        }
    }
    if (w.ended) {
        return OK;
    }
    return verb_next(v, w.after);
}

enum err verb_list_page(struct verb *v, Pb__ReadDirectoryList__What what, verb_items_give give)
{
    return walk_page(v, walk_of_view(v, what), give);
}

enum err verb_list_teams_page(struct verb *v, verb_items_give give)
{
    struct name_walk w = walk_of_view(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS);
    w.teams = true;
    return walk_page(v, w, give);
}

enum err verb_list_scan(struct verb *v, Pb__ReadDirectoryList__What what, const char *after, verb_part_visit visit,
                        void *user)
{
    struct name_walk w = walk_of_view(v, what);
    struct verb_list_part part = {.stop = false};
    TRY(walk_params_take(v, after, &w));
    while (!w.ended && !part.stop) {
        const Pb__ReadDirectoryListResult *r;
        arena_reset(&v->arena);
        TRY(walk_next(v, &w, VERB_PAGE_ROWS_MAX, &r));
        part = (struct verb_list_part){.items = r->items, .n = r->n_items, .next = r->more ? w.after : NULL};
        TRY(visit(v, &part, user));
    }
    return OK;
}
