#include "deploy/admin/verbs/aliases/aliases_of.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/base/hash.h"
#include "proto/base/hmap.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "storage/directory/referrer_search.h"

#define ADDRESS_BYTES 512
#define SETS_BYTES_MAX (256 * 1024 * 1024)

struct own_address {
    const struct own_address *next;
    char *text;
};

struct search {
    const char *user;
    uint64_t account;
    verb_alias_found found;
    struct detail_delimiters delimiters;
    struct hmap reaching;          /* address_key of the account and of the aliases found so far */
    struct hmap asked;             /* hashes of the aliases that the directory was asked for */
    struct arena nodes;            /* of both sets, and of the list */
    const struct own_address *own; /* the same as `reaching`, newest first */
};

static enum err set_add(struct search *s, struct hmap *set, uint64_t key)
{
    struct hmap_node *node = arena_alloc(&s->nodes, sizeof(*node));
    TRY_ALLOC(node);
    return hmap_insert(set, node, key);
}

/* The same for all spellings of an address or "@domain", with any detail. 0 if it cannot be told. */
static uint64_t address_key(const struct search *s, const char *address)
{
    SCOPED_ARENA(arena, 64 * 1024);
    struct dir_name name;
    if (dir_name_parse_alias(&arena, slice_str(address), &name) != OK ||
        idn_to_ascii(&arena, mail_address_split_str(address).domain, &name.domain) != OK) {
        return 0;
    }
    size_t n = 0;
    while (n < name.local.n && !detail_delimiters_have(&s->delimiters, name.local.p[n])) {
        n++;
    }
    return hash_table_key(name.local.p, n) + hash_table_key(name.domain.p, name.domain.n);
}

/* The key of the address's "@domain". */
static uint64_t domain_key(const struct search *s, const char *address)
{
    return address_key(s, address + mail_address_split_str(address).local.n);
}

static enum err own_add(struct search *s, const char *address)
{
    struct own_address own = {s->own, arena_strdup(&s->nodes, address)};
    s->own = arena_dup(&s->nodes, &own, sizeof(own));
    if (own.text == NULL || s->own == NULL) {
        return ERR_NOMEM;
    }
    return set_add(s, &s->reaching, address_key(s, address));
}

/* False only if none of its targets is among the addresses and catch-alls found so far. */
static bool may_reach(const struct search *s, const Pb__DirectoryItem *alias)
{
    for (size_t i = 0; i < alias->n_targets; i++) {
        uint64_t key = address_key(s, alias->targets[i]);
        if (key == 0 || hmap_first(&s->reaching, key) != NULL ||
            hmap_first(&s->reaching, domain_key(s, alias->targets[i])) != NULL) {
            return true;
        }
    }
    return false;
}

static bool resolves_to_own(const struct search *s, const Pb__ReadResolveResult *r)
{
    bool own = false;
    for (size_t i = 0; i < r->n_targets; i++) {
        own = own || r->targets[i]->account == s->account;
    }
    for (const struct own_address *a = s->own; a != NULL && !own; a = a->next) {
        for (size_t i = 0; i < r->n_aliases; i++) {
            own = own || strcmp(r->aliases[i], a->text) == 0;
        }
    }
    return own;
}

/* The resolver does not return the members of a large list, and none of them may send as the list. So the targets that
 * resemble the user's addresses are resolved instead. */
static enum err large_list_check(struct verb *v, const Pb__DirectoryItem *alias, const char *kind, struct search *s)
{
    for (size_t i = 0, asked = 0; i < alias->n_targets && asked < DIR_TARGETS_MAX; i++) {
        const Pb__ReadResolveResult *r;
        if (hmap_first(&s->reaching, address_key(s, alias->targets[i])) == NULL) {
            continue;
        }
        asked++;
        TRY(verb_resolve(v, alias->targets[i], &r));
        if (resolves_to_own(s, r)) {
            s->found(v, s->user, alias->name, kind, false);
            return own_add(s, alias->name);
        }
    }
    return OK;
}

/* An alias is the user's if it leads to the account, by however many steps. The directory is asked as submission asks
 * it; for a catch-all, with a name that nobody has. */
static enum err alias_check(struct verb *v, const Pb__DirectoryItem *alias, struct search *s)
{
    const Pb__ReadResolveResult *r;
    char unused[ADDRESS_BYTES];
    const char *address = alias->name;
    const char *kind = "alias";
    if (strcmp(address, s->user) == 0) { /* the account's own forward */
        return OK;
    }
    uint64_t hash = hash_table_key(address, strlen(address));
    if (hmap_first(&s->asked, hash) != NULL || !may_reach(s, alias)) {
        return OK;
    }
    TRY(set_add(s, &s->asked, hash));
    if (mail_address_is_whole_domain(address)) {
        snprintf(unused, sizeof(unused), "%llx%s", (unsigned long long)rng_u64(rng_system()), alias->name);
        address = unused;
        kind = "catch-all";
    }
    TRY(verb_resolve(v, address, &r));
    if (verb_resolved_is_large(r)) {
        return large_list_check(v, alias, kind, s);
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == s->account) {
            s->found(v, s->user, alias->name, kind, !r->targets[i]->other_owner);
            return own_add(s, alias->name);
        }
    }
    return OK;
}

/* An alias domain stands for one alias for each of the user's addresses in the other domain. */
static enum err alias_visit(struct verb *v, const Pb__DirectoryItem *alias, void *user)
{
    struct search *s = user;
    if (verb_targets_domain(&(struct verb_targets){alias->targets, alias->n_targets}) == NULL) {
        return alias_check(v, alias, s);
    }
    uint64_t other = address_key(s, alias->targets[0]);
    for (const struct own_address *own = s->own; own != NULL; own = own->next) {
        char name[ADDRESS_BYTES];
        char *target = own->text;
        snprintf(name, sizeof(name), "%.*s%s", (int)mail_address_split_str(target).local.n, target, alias->name);
        if (domain_key(s, target) == other) {
            TRY(alias_check(v, &(Pb__DirectoryItem){.name = name, .targets = &target, .n_targets = 1}, s));
        }
    }
    return OK;
}

/* A catch-all is reached by any target in its domain. An address is also reached through the alias domains that lead to
 * its "@domain". */
static void own_targets_add(const struct own_address *own, struct verb_texts *io)
{
    char *at_domain = own->text + mail_address_split_str(own->text).local.n;
    if (mail_address_is_whole_domain(own->text)) {
        io->list[io->n++] = at_domain + 1;
        return;
    }
    io->list[io->n++] = own->text;
    io->list[io->n++] = at_domain;
}

/* Visits the aliases that refer to the addresses which were found after `searched`. */
static enum err referrers_visit(struct verb *v, struct search *s, const struct own_address *searched)
{
    char *list[DIR_REFERRER_SEARCH_MAX];
    for (const struct own_address *own = s->own; own != searched;) {
        struct verb_texts targets = {list, 0};
        for (; own != searched && targets.n + 2 <= DIR_REFERRER_SEARCH_MAX; own = own->next) {
            own_targets_add(own, &targets);
        }
        TRY(verb_view_referrers_visit(v, targets, alias_visit, s));
    }
    return OK;
}

/* Each pass finds the aliases that are one more step away. */
enum err verb_aliases_of(struct verb *v, const char *user, struct account_id account, verb_alias_found found)
{
    struct search search = {.user = user, .account = account.v, .found = found};
    const struct own_address *searched = NULL;
    TRY(verb_delimiters(v, &search.delimiters));
    arena_init(&search.nodes, SETS_BYTES_MAX);
    hmap_init(&search.reaching);
    hmap_init(&search.asked);
    enum err e = own_add(&search, user);
    while (e == OK && searched != search.own) {
        const struct own_address *newest = search.own;
        e = referrers_visit(v, &search, searched);
        searched = newest;
    }
    hmap_fini(&search.asked);
    hmap_fini(&search.reaching);
    arena_fini(&search.nodes);
    return e;
}
