/* The conditions that read aliases and rights to send. Some find those whose reason may have ended. The stored data
 * does not say whose they were, so the upgrade keeps them. The names are read in pages, and only a suspect costs
 * further calls. */
#include <stdlib.h>

#include "deploy/admin/upgrade/steps.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/tokens/moves.h"
#include "deploy/admin/verbs/transition/address_use.h"
#include "proto/base/compare.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

struct reference_search {
    struct site *site;
    struct site_names *found;
    struct site_names names; /* All domains, users and aliases, sorted. */
};

static enum err known_name_add(struct verb *, const Pb__DirectoryItem *item, void *user)
{
    struct reference_search *search = user;
    return site_names_add(search->site, &search->names, "%s", item->name);
}

static enum err known_names_read(struct reference_search *io)
{
    TRY(verb_list_visit(io->site->verb, PB__READ_DIRECTORY_LIST__WHAT__DOMAINS, "", known_name_add, io));
    TRY(verb_list_visit(io->site->verb, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, "", known_name_add, io));
    TRY(verb_list_visit(io->site->verb, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, "", known_name_add, io));
    if (io->names.n > 0) {
        qsort(io->names.list, io->names.n, sizeof(*io->names.list), compare_strings);
    }
    return OK;
}

static bool name_is_known(const struct reference_search *search, const char *name)
{
    const struct site_names *names = &search->names;
    return names->n > 0 && bsearch(&name, names->list, names->n, sizeof(*names->list), compare_strings) != NULL;
}

/* Sets *out to whether the address is in a hosted domain, and is neither a user or an alias, nor one with a detail. */
static enum err is_nobodys(struct verb *v, const struct reference_search *search, const char *address, bool *out)
{
    VERB_OWN_ARENA(v);
    *out = false;
    if (mail_address_is_whole_domain(address) || name_is_known(search, address) ||
        !name_is_known(search, mail_address_domain(address))) {
        return OK;
    }
    return verb_address_is_nobodys(v, address, out);
}

static enum err alias_targets_check(struct verb *v, const Pb__DirectoryItem *alias, void *user)
{
    const struct reference_search *search = user;
    for (size_t i = 0; i < alias->n_targets; i++) {
        bool left;
        TRY(is_nobodys(v, search, alias->targets[i], &left));
        if (left) {
            TRY(site_names_add(search->site, search->found, "%s in %s", alias->targets[i], alias->name));
        }
    }
    return OK;
}

enum err steps_left_memberships(struct site *s, struct site_names *affected)
{
    struct reference_search search = {.site = s, .found = affected};
    TRY(known_names_read(&search));
    return verb_list_visit(s->verb, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, "", alias_targets_check, &search);
}

/* Sets *out to whether the right is for a hosted domain of another owner than the holder's. */
static enum err crosses_owners(struct verb *v, const struct reference_search *search, const char *holder,
                               const char *grant, bool *out)
{
    struct verb_move owners = {0};
    const char *domain = mail_address_domain(grant);
    if (strcmp(domain, mail_address_domain(holder)) != 0 && name_is_known(search, domain)) {
        TRY(verb_move_between(v, holder, grant, &owners));
    }
    *out = owners.from != owners.to;
    return OK;
}

static enum err user_rights_check(struct verb *v, const Pb__Setting *setting, void *user)
{
    const struct reference_search *search = user;
    for (size_t i = 0; i < setting->identities->n_grants; i++) {
        const char *grant = setting->identities->grants[i];
        bool left;
        TRY(crosses_owners(v, search, setting->name, grant, &left));
        if (!left) {
            TRY(is_nobodys(v, search, grant, &left));
        }
        if (left) {
            TRY(site_names_add(search->site, search->found, "%s as %s", setting->name, grant));
        }
    }
    return OK;
}

enum err steps_left_send_rights(struct site *s, struct site_names *affected)
{
    struct reference_search search = {.site = s, .found = affected};
    TRY(known_names_read(&search));
    return verb_setting_list(s->verb, PB__SETTING_KIND__SETTING_IDENTITIES, user_rights_check, &search);
}

/* --- forwards and catch-alls --- */

/* The list is sorted by domain, so the aliases of one domain are adjacent. */
static enum err forwarding_domain_add(struct verb *, const Pb__DirectoryItem *alias, void *user)
{
    const struct reference_search *search = user;
    const struct site_names *found = search->found;
    const char *domain = mail_address_domain(alias->name);
    if (found->n > 0 && strcmp(found->list[found->n - 1], domain) == 0) {
        return OK;
    }
    for (size_t i = 0; i < alias->n_targets; i++) {
        if (!name_is_known(search, mail_address_domain(alias->targets[i]))) {
            return site_names_add(search->site, search->found, "%s", domain);
        }
    }
    return OK;
}

enum err steps_domains_that_forward(struct site *s, struct site_names *affected)
{
    struct reference_search search = {.site = s, .found = affected};
    TRY(known_names_read(&search));
    return verb_list_visit(s->verb, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, "", forwarding_domain_add, &search);
}

static enum err catch_all_add(struct verb *, const Pb__DirectoryItem *alias, void *user)
{
    const struct reference_search *search = user;
    if (!mail_address_is_whole_domain(alias->name)) {
        return OK;
    }
    return site_names_add(search->site, search->found, "%s", alias->name);
}

enum err steps_catch_alls(struct site *s, struct site_names *affected)
{
    struct reference_search search = {.site = s, .found = affected};
    return verb_list_visit(s->verb, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, "", catch_all_add, &search);
}
