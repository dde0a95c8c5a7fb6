/* The conditions that read the directory. They read domains, users, settings and tokens in pages. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/upgrade/steps.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/tokens/token.h"
#include "deploy/admin/verbs/users/team.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/compare.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/token_creator.h"
#include "storage/mailbox/key.h"

#define ROW_NUMBER_BYTES_MAX 20

struct step_search {
    struct site *site;
    struct site_names *found;
    struct site_names excluded; /* sorted */
};

/* --- DMARC --- */

static enum err dmarc_setting_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct step_search *search = user;
    (void)v;
    if (setting->incoming == NULL) {
        return OK;
    }
    return site_names_add(search->site, &search->excluded, "%s", setting->name);
}

static enum err dmarc_domains_visit(struct verb *v, const Pb__ReadDomainsResult *page, void *user)
{
    const struct step_search *search = user;
    const struct site_names *stored = &search->excluded;
    for (size_t i = 0; i < page->n_domains; i++) {
        const char *name = page->domains[i]->name;
        if (stored->n == 0 || bsearch(&name, stored->list, stored->n, sizeof(*stored->list), compare_strings) == NULL) {
            TRY(site_names_add(search->site, search->found, "%s", name));
        }
    }
    arena_reset(&v->arena);
    return OK;
}

enum err steps_domains_without_dmarc(struct site *s, struct site_names *affected)
{
    struct step_search search = {.site = s, .found = affected};
    TRY(verb_setting_list(s->verb, PB__SETTING_KIND__SETTING_INCOMING, dmarc_setting_visit, &search));
    if (search.excluded.n > 0) {
        qsort(search.excluded.list, search.excluded.n, sizeof(*search.excluded.list), compare_strings);
    }
    return verb_domains_pages(s->verb, (Pb__ReadDomains)PB__READ_DOMAINS__INIT, dmarc_domains_visit, &search);
}

/* --- journals --- */

static enum err journal_setting_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    const struct step_search *search = user;
    (void)v;
    if (setting->journal == NULL || setting->journal->junk) {
        return OK;
    }
    return site_names_add(search->site, search->found, "%s", setting->name);
}

enum err steps_journals_without_junk(struct site *s, struct site_names *affected)
{
    struct step_search search = {.site = s, .found = affected};
    return verb_setting_list(s->verb, VERB_JOURNAL_KIND, journal_setting_visit, &search);
}

/* --- tokens --- */

static enum err moving_token_visit(struct verb *v, const Pb__TokenState *state, void *user)
{
    const struct step_search *search = user;
    const Pb__Token *t = state->token;
    (void)v;
    if (verb_token_role(t) != ROLE_PROVIDER || t->no_domain_moves || t->read_only) {
        return OK;
    }
    if (t->kind == PB__TOKEN_KIND__TOKEN_GRANT) {
        return site_names_add(search->site, search->found, "administrator %s", t->mailbox);
    }
    return site_names_add(search->site, search->found, "token %s (%016" PRIx64 ")", t->name, t->id);
}

enum err steps_tokens_that_move(struct site *s, struct site_names *affected)
{
    struct step_search search = {.site = s, .found = affected};
    struct verb_tokens_query query = {.kind = PB__TOKEN_KIND__TOKEN_BEARER, .role = ROLE_OPERATOR};
    TRY(verb_tokens_visit(s->verb, query, moving_token_visit, &search));
    query.kind = PB__TOKEN_KIND__TOKEN_GRANT;
    return verb_tokens_visit(s->verb, query, moving_token_visit, &search);
}

/* The last release does not know the rule, so the check compares each token with its creator's grant itself. */
struct creator_search {
    struct site *site;
    struct site_names *found;
    struct buf grants; /* An array of struct creator_grant. */
};

struct creator_grant {
    uint64_t account;
    const Pb__TokenState *state; /* Allocated in the site's arena. */
};

static enum err creator_grant_visit(struct verb *v, const Pb__TokenState *state, void *user)
{
    struct creator_search *search = user;
    ProtobufCMessage *copy;
    (void)v;
    TRY(backend_message_copy(&state->base, &search->site->arena, &copy));
    const struct creator_grant grant = {state->mailbox->account, (const Pb__TokenState *)(const void *)copy};
    return buf_append(&search->grants, &grant, sizeof(grant));
}

static const Pb__TokenState *creator_grant_find(const struct creator_search *search, uint64_t account)
{
    const struct slice all = buf_slice(&search->grants);
    for (size_t at = 0; at < all.n; at += sizeof(struct creator_grant)) {
        struct creator_grant grant;
        memcpy(&grant, all.p + at, sizeof(grant));
        if (grant.account == account) {
            return grant.state;
        }
    }
    return NULL;
}

/* Sets *out to what will happen to the token, or to NULL if nothing will. */
static enum err token_outcome(struct verb *v, const Pb__TokenState *grant, Pb__TokenState state, const char **out)
{
    TRY(dir_token_narrow(grant, state.token->maker_account, &v->arena, &state));
    const Pb__TokenAccount *creator = grant != NULL ? grant->mailbox : state.user;
    *out = "suspended";
    if (state.suspension != PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED || creator == NULL || creator->suspended) {
        return OK;
    }
    const enum err e = verb_token_user_check(v, creator, 0);
    if (e == ERR_AUTH) {
        return OK;
    }
    TRY(e);
    if (grant != NULL && creator->restricted) {
        *out = "bound by its creator's access restrictions";
    } else {
        *out = NULL;
        if (state.narrowed != NULL) {
            *out = "narrowed";
        }
    }
    return OK;
}

static enum err created_token_visit(struct verb *v, const Pb__TokenState *state, void *user)
{
    const struct creator_search *search = user;
    const Pb__Token *t = state->token;
    const char *outcome = NULL;
    if (t->maker_account != 0) {
        TRY(token_outcome(v, creator_grant_find(search, t->maker_account), *state, &outcome));
    }
    if (outcome == NULL) {
        return OK;
    }
    return site_names_add(search->site, search->found, "token %s (%016" PRIx64 "): %s", t->name, t->id, outcome);
}

static void creator_search_fini(struct creator_search *search)
{
    buf_fini(&search->grants);
}

enum err steps_tokens_beyond_creators(struct site *s, struct site_names *affected)
{
    SCOPED(creator_search_fini) struct creator_search search = {.site = s, .found = affected};
    struct verb_tokens_query query = {.kind = PB__TOKEN_KIND__TOKEN_GRANT, .role = ROLE_OPERATOR};
    buf_init(&search.grants, SIZE_MAX / 2);
    TRY(verb_tokens_visit(s->verb, query, creator_grant_visit, &search));
    query.kind = PB__TOKEN_KIND__TOKEN_BEARER;
    return verb_tokens_visit(s->verb, query, created_token_visit, &search);
}

static enum err creatorless_token_visit(struct verb *v, const Pb__TokenState *state, void *user)
{
    const struct step_search *search = user;
    const Pb__Token *t = state->token;
    (void)v;
    if (t->maker_account != 0) {
        return OK;
    }
    return site_names_add(search->site, search->found, "token %s (%016" PRIx64 ")", t->name, t->id);
}

enum err steps_tokens_without_creator(struct site *s, struct site_names *affected)
{
    struct step_search search = {.site = s, .found = affected};
    const struct verb_tokens_query query = {.kind = PB__TOKEN_KIND__TOKEN_BEARER, .role = ROLE_OPERATOR};
    return verb_tokens_visit(s->verb, query, creatorless_token_visit, &search);
}

/* --- users --- */

/* As in `team list`, a user without a mark is a team if a member may send from its address. */
static enum err unmarked_team_add(struct site *s, const Pb__DirectoryItem *item, struct site_names *affected)
{
    struct account_ref team = {.id = {item->account}, .shard = {item->shard}};
    struct verb_team_members members;
    bool sends = false;
    snprintf(team.name, sizeof(team.name), "%s", item->name);
    TRY(verb_team_members(s->verb, &team, &members));
    for (size_t i = 0; i < members.n && !sends; i++) {
        TRY(verb_team_member_sends(s->verb, team.name, members.list[i].identifier, &sends));
    }
    if (!sends) {
        return OK;
    }
    return site_names_add(s, affected, "%s", team.name);
}

enum err steps_unmarked_teams(struct site *s, struct site_names *affected)
{
    char after[VERB_CURSOR_BYTES] = "";
    Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
    Pb__ReadDirectoryListResult *page;
    req.what = PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS;
    req.teams = true;
    req.after = after;
    do {
        arena_reset(&s->verb->arena);
        TRY(verb_list_read(s->verb, req, &s->verb->arena, &page));
        for (size_t i = 0; i < page->n_items; i++) {
            if (!page->items[i]->team) {
                TRY(store_optional(unmarked_team_add(s, page->items[i], affected)));
            }
        }
        snprintf(after, sizeof(after), "%s", page->last);
    } while (page->more && after[0] != '\0');
    return OK;
}

/* The users of a domain follow each other in the list. */
static enum err import_id_visit(struct verb *v, const Pb__DirectoryItem *user, void *step_search)
{
    const struct step_search *search = step_search;
    const struct site_names *found = search->found;
    const char *domain = mail_address_domain(user->name);
    (void)v;
    if (user->import_id[0] == '\0' || strlen(user->import_id) > ROW_NUMBER_BYTES_MAX ||
        (found->n > 0 && strcmp(found->list[found->n - 1], domain) == 0)) {
        return OK;
    }
    return site_names_add(search->site, search->found, "%s", domain);
}

enum err steps_domains_with_short_ids(struct site *s, struct site_names *affected)
{
    struct step_search search = {.site = s, .found = affected};
    return verb_list_visit_imports(s->verb, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, "", import_id_visit, &search);
}

/* --- customers --- */

enum err steps_tenants(struct site *s, struct site_names *affected)
{
    char after[VERB_CURSOR_BYTES] = "";
    Pb__ReadTenants req = PB__READ_TENANTS__INIT;
    req.after = after;
    do {
        const Pb__ReadTenantsResult *page;
        arena_reset(&s->verb->arena);
        TRY(verb_directory_call(s->verb, rpc_tenants(&req, &page)));
        for (size_t i = 0; i < page->n_tenants; i++) {
            TRY(site_names_add(s, affected, "tenant %s", page->tenants[i]->name));
        }
        snprintf(after, sizeof(after), "%s", page->next);
    } while (after[0] != '\0');
    return OK;
}

struct customer_search {
    bool begun;
    uint64_t first_tenant;
    bool several;
};

static enum err customer_domains_visit(struct verb *v, const Pb__ReadDomainsResult *page, void *user)
{
    struct customer_search *search = user;
    for (size_t i = 0; i < page->n_domains; i++) {
        const uint64_t tenant = page->domains[i]->tenant;
        if (!search->begun) {
            *search = (struct customer_search){.begun = true, .first_tenant = tenant};
        } else if (tenant == 0 || tenant != search->first_tenant) {
            search->several = true;
        }
    }
    arena_reset(&v->arena);
    return OK;
}

enum err steps_has_several_customers(struct site *s, bool *out)
{
    struct customer_search search = {0};
    TRY(verb_domains_pages(s->verb, (Pb__ReadDomains)PB__READ_DOMAINS__INIT, customer_domains_visit, &search));
    *out = search.several;
    return OK;
}
