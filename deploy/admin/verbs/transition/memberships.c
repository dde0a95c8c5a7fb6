#include "deploy/admin/verbs/transition/memberships.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/transition/send_rights.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/referrer_search.h"

#define NAMES_BYTES_MAX (64 * 1024 * 1024)
#define SCRATCH_BYTES (64 * 1024)

void verb_memberships_close(struct verb_memberships *s)
{
    hmap_fini(&s->leaving_index);
    hmap_fini(&s->found_index);
    arena_fini(&s->names);
}

static enum err name_push(struct verb_memberships *s, const struct verb_name_list **io_list, struct hmap *index,
                          const char *text, uint64_t hash)
{
    const struct verb_name_list name = {.next = *io_list, .text = arena_strdup(&s->names, text)};
    struct verb_name_list *copy = arena_dup(&s->names, &name, sizeof(name));
    if (name.text == NULL || copy == NULL) {
        return ERR_NOMEM;
    }
    *io_list = copy;
    return hmap_insert(index, &copy->node, hash);
}

static bool index_has(const struct hmap *index, const char *text, uint64_t hash)
{
    for (struct hmap_node *n = hmap_first(index, hash); n != NULL; n = hmap_next(n)) {
        if (strcmp(HMAP_ENTRY(n, struct verb_name_list, node)->text, text) == 0) {
            return true;
        }
    }
    return false;
}

/* The address is as it is stored, so its local part is folded. */
static uint64_t local_part_hash(const char *address)
{
    const struct slice local = mail_address_split_str(address).local;
    return hash_table_key(local.p, local.n);
}

static enum err leaving_push(struct verb_memberships *s, const char *address)
{
    return name_push(s, &s->leaving, &s->leaving_index, address, local_part_hash(address));
}

/* Only an address whose local part is the target's, or the target's up to a delimiter, can be meant. */
enum err verb_memberships_is_own(struct verb *v, const struct verb_memberships *s, const char *target, bool *out)
{
    struct dir_name name;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    *out = false;
    if (dir_name_parse(&scratch, slice_str(target), &name) != OK) {
        return OK;
    }
    for (size_t end = name.local.n; end > 0 && !*out; end--) {
        if (end < name.local.n && !detail_delimiters_have(&s->delimiters, name.local.p[end])) {
            continue;
        }
        struct hmap_node *n = hmap_first(&s->leaving_index, hash_table_key(name.local.p, end));
        for (; n != NULL && !*out; n = hmap_next(n)) {
            TRY(verb_target_stands_for(v, &s->delimiters, target, HMAP_ENTRY(n, struct verb_name_list, node)->text,
                                       out));
        }
    }
    return OK;
}

/* --- the search --- */

/* The user's own forward is removed and restored together with the account. */
static enum err alias_check(struct verb *v, const Pb__DirectoryItem *alias, void *user)
{
    struct verb_memberships *s = user;
    const Pb__HostedDomain *domain;
    const uint64_t hash = hash_table_key(alias->name, strlen(alias->name));
    bool names_one = false;
    if (index_has(&s->leaving_index, alias->name, local_part_hash(alias->name)) ||
        index_has(&s->found_index, alias->name, hash)) {
        return OK;
    }
    for (size_t i = 0; i < alias->n_targets && !names_one; i++) {
        TRY(verb_memberships_is_own(v, s, alias->targets[i], &names_one));
    }
    if (!names_one || verb_declares(v, VERB_DECLARED_ALIASES, alias->name)) {
        return OK;
    }
    TRY(verb_domain_owner(v, alias->name, &domain));
    if (domain->tenant != s->tenant) {
        return OK;
    }
    return name_push(s, &s->found, &s->found_index, alias->name, hash);
}

/* The tenant's other domains count too, even for the administrator of one domain. */
static enum err search_run(struct verb *v, struct verb_memberships *s)
{
    char *room[DIR_REFERRER_SEARCH_MAX];
    s->found = NULL;
    hmap_fini(&s->found_index);
    hmap_init(&s->found_index);
    for (const struct verb_name_list *name = s->leaving; name != NULL;) {
        struct verb_texts part = {room, 0};
        for (; name != NULL && part.n < DIR_REFERRER_SEARCH_MAX; name = name->next) {
            room[part.n++] = (char *)(uintptr_t)name->text;
        }
        if (s->tenant != 0) {
            TRY(verb_tenant_referrers_visit(v, s->tenant, part, alias_check, s));
        } else {
            TRY(verb_view_referrers_visit(v, part, alias_check, s));
        }
    }
    return OK;
}

static enum err search_begin(struct verb *v, const char *address, struct verb_memberships *s)
{
    const Pb__HostedDomain *domain;
    char *name;
    arena_init(&s->names, NAMES_BYTES_MAX);
    TRY(verb_name(v, address, &name));
    TRY(verb_domain_owner(v, name, &domain));
    s->tenant = domain->tenant;
    TRY(verb_delimiters(v, &s->delimiters));
    TRY(leaving_push(s, name));
    s->user = s->leaving->text;
    return OK;
}

/* --- one alias --- */

static enum err membership_find_others(struct verb *v, struct verb_membership *io, const struct verb_targets *targets)
{
    io->has_others = false;
    for (size_t i = 0; i < targets->n && !io->has_others; i++) {
        bool leaves;
        TRY(verb_memberships_is_own(v, io->search, targets->list[i], &leaves));
        io->has_others = !leaves && !verb_name_same(v, targets->list[i], io->alias);
    }
    return OK;
}

/* The alias that remains of an earlier leaver's mailbox is still that person's forward. */
enum err verb_membership_read(struct verb *v, const struct verb_memberships *s, const char *alias,
                              struct verb_membership *out)
{
    struct verb_membership m = {.search = s, .alias = alias, .kind = MEMBERSHIP_CATCH_ALL};
    const Pb__ResolvedTarget *forwarder = NULL;
    Pb__Setting *leaver;
    arena_reset(&v->arena);
    TRY(verb_alias_get(v, alias, &m.targets));
    TRY(membership_find_others(v, &m, &m.targets));
    if (!mail_address_is_whole_domain(alias)) {
        TRY(store_optional(verb_account_find(v, alias, &forwarder)));
        TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_LEAVER, alias, &leaver));
        m.forwarder = 0;
        if (forwarder != NULL) {
            m.forwarder = forwarder->account;
        }
        m.kind = MEMBERSHIP_OWN;
        if (m.has_others) {
            m.kind = MEMBERSHIP_LIST;
        }
        if (forwarder != NULL || leaver != NULL) {
            m.kind = MEMBERSHIP_FORWARD;
        }
    }
    *out = m;
    return OK;
}

/* A forward that would only keep a copy is removed. */
static enum err membership_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    struct verb_membership *m = user;
    TRY(membership_find_others(v, m, old));
    for (size_t i = 0; i < old->n && m->has_others; i++) {
        bool leaves;
        TRY(verb_memberships_is_own(v, m->search, old->list[i], &leaves));
        if (!leaves) {
            TRY(verb_targets_add(v, made, old->list[i]));
        }
    }
    return OK;
}

enum err verb_membership_end(struct verb *v, struct verb_membership *m)
{
    if (!m->has_others && m->forwarder == 0 && m->kind != MEMBERSHIP_CATCH_ALL) {
        TRY(verb_send_rights_end(v, m->alias));
    }
    return verb_alias_follow(v, m->alias, membership_edit, m);
}

/* --- all aliases --- */

/* The search is repeated as long as it finds further own aliases. */
enum err verb_memberships_open(struct verb *v, const char *address, struct verb_memberships *io)
{
    TRY(search_begin(v, address, io));
    for (const struct verb_name_list *searched = NULL; searched != io->leaving;) {
        searched = io->leaving;
        TRY(search_run(v, io));
        for (const struct verb_name_list *alias = io->found; alias != NULL; alias = alias->next) {
            struct verb_membership m;
            TRY(verb_membership_read(v, io, alias->text, &m));
            if (m.kind == MEMBERSHIP_OWN) {
                TRY(leaving_push(io, alias->text));
            }
        }
    }
    return OK;
}

enum err verb_memberships_visit(struct verb *v, const struct verb_memberships *s, verb_membership_visit visit,
                                void *user)
{
    struct verb_membership m;
    for (const struct verb_name_list *alias = s->found; alias != NULL; alias = alias->next) {
        TRY(verb_membership_read(v, s, alias->text, &m));
        TRY(visit(v, &m, user));
    }
    for (const struct verb_name_list *own = s->leaving; own != NULL && own->next != NULL; own = own->next) {
        TRY(verb_membership_read(v, s, own->text, &m));
        TRY(visit(v, &m, user));
    }
    return OK;
}
