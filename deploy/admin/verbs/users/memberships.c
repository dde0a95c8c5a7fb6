#include "deploy/admin/verbs/users/memberships.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/aliases/shorter_name.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "deploy/admin/verbs/users/readers.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/referrer_search.h"

#define NAMES_BYTES_MAX (64 * 1024 * 1024)
#define SCRATCH_BYTES (64 * 1024)
#define ADVISED_MAX 10

struct name {
    const struct name *next;
    const char *text;
};

struct verb_memberships {
    struct arena names; /* of the lists; the verb's is reset */
    uint64_t tenant;
    struct detail_delimiters delimiters;
    const char *user;
    const struct name *leaving; /* The aliases that lead only to the user, the newest first, and then the user. */
    const struct name *found;   /* aliases with a target that stands for one of those */
    bool emptied;               /* the last edit has left no target */
};

static void search_fini(struct verb_memberships *s)
{
    arena_fini(&s->names);
}

static enum err name_push(struct verb_memberships *s, const struct name **io_list, const char *text)
{
    const struct name name = {*io_list, arena_strdup(&s->names, text)};
    const struct name *copy = arena_dup(&s->names, &name, sizeof(name));
    if (name.text == NULL || copy == NULL) {
        return ERR_NOMEM;
    }
    *io_list = copy;
    return OK;
}

/* --- which targets stand for an address --- */

/* Whether the target has the address's local part, with or without a detail. */
static bool has_local_part(const struct verb_memberships *s, const char *target, const char *address)
{
    struct dir_name given;
    struct dir_name wanted;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    if (dir_name_parse(&scratch, slice_str(target), &given) != OK ||
        dir_name_parse(&scratch, slice_str(address), &wanted) != OK) {
        return false;
    }
    return detail_local_has_name(&s->delimiters, given.local, wanted.local);
}

/* Whether a user or an alias has exactly this address. */
static enum err is_taken(struct verb *v, const char *address, bool *out)
{
    const Pb__ResolvedTarget *user = NULL;
    struct verb_targets targets;
    char *name;
    TRY(store_optional(verb_account_find(v, address, &user)));
    TRY(verb_name(v, address, &name));
    TRY(verb_alias_get(v, name, &targets));
    *out = user != NULL || targets.n > 0;
    return OK;
}

/* The address's local part in a domain. */
static enum err address_in(struct verb *v, const char *address, const char *domain, const char **out)
{
    *out = arena_printf(&v->arena, "%.*s@%s", (int)mail_address_split_str(address).local.n, address, domain);
    return *out == NULL ? ERR_NOMEM : OK;
}

/* Whether the domain is an alias domain that leads to the address by the address's local part. */
static enum err domain_leads_to(struct verb *v, const char *domain, const char *address, bool *out)
{
    struct verb_targets targets;
    const char *stored = NULL;
    const char *there;
    const char *reached;
    bool taken;
    *out = false;
    TRY(store_optional(verb_domain_find(v, domain, &stored)));
    if (stored == NULL) {
        return OK;
    }
    TRY(verb_alias_get_domain(v, stored, &targets));
    if (verb_targets_domain(&targets) == NULL) {
        return OK;
    }
    TRY(address_in(v, address, stored, &there));
    TRY(address_in(v, address, verb_targets_domain(&targets), &reached));
    TRY(is_taken(v, there, &taken));
    *out = !taken && verb_name_same(v, reached, address);
    return OK;
}

/* A target stands for an address also with a detail, and in an alias domain, unless somebody has a longer name in it,
 * or the whole. */
static enum err stands_for(struct verb *v, const struct verb_memberships *s, const char *target, const char *address,
                           bool *out)
{
    const char *there;
    const Pb__ReadResolveResult *r;
    bool leads = true;
    bool taken;
    *out = has_local_part(s, target, address);
    if (!*out || verb_name_same(v, target, address)) {
        return OK;
    }
    TRY(address_in(v, address, mail_address_domain(target), &there));
    if (!verb_name_same(v, there, address)) {
        TRY(domain_leads_to(v, mail_address_domain(target), address, &leads));
    }
    *out = leads;
    if (leads) {
        TRY(is_taken(v, target, &taken));
        TRY(verb_resolve(v, target, &r));
        *out = !taken && r->name_bytes <= mail_address_split_str(address).local.n;
    }
    return OK;
}

static enum err is_leaving(struct verb *v, const struct verb_memberships *s, const char *target, bool *out)
{
    *out = false;
    for (const struct name *n = s->leaving; n != NULL && !*out; n = n->next) {
        TRY(stands_for(v, s, target, n->text, out));
    }
    return OK;
}

/* --- the search --- */

/* The user's own forward goes and comes back with the account. */
static enum err alias_check(struct verb *v, const Pb__DirectoryItem *alias, void *user)
{
    struct verb_memberships *s = user;
    const Pb__HostedDomain *domain;
    bool names_one = false;
    for (size_t i = 0; i < alias->n_targets && !names_one; i++) {
        TRY(is_leaving(v, s, alias->targets[i], &names_one));
    }
    for (const struct name *n = s->leaving; n != NULL && names_one; n = n->next) {
        names_one = strcmp(n->text, alias->name) != 0;
    }
    if (!names_one) {
        return OK;
    }
    TRY(verb_domain_owner(v, alias->name, &domain));
    if (domain->tenant != s->tenant) {
        return OK;
    }
    return name_push(s, &s->found, alias->name);
}

/* None if they are too many to ask for. */
static struct verb_texts leaving_list(const struct verb_memberships *s, char *room[DIR_REFERRER_SEARCH_MAX])
{
    const struct name *name = s->leaving;
    size_t n = 0;
    for (; name != NULL && n < DIR_REFERRER_SEARCH_MAX; name = name->next) {
        room[n++] = (char *)(uintptr_t)name->text;
    }
    return (struct verb_texts){room, name == NULL ? n : 0};
}

static enum err search_run(struct verb *v, struct verb_memberships *s)
{
    char *room[DIR_REFERRER_SEARCH_MAX];
    const struct verb_texts leaving = leaving_list(s, room);
    s->found = NULL;
    if (s->tenant != 0 && !verb_is_scoped(v)) {
        return verb_tenant_referrers_visit(v, s->tenant, leaving, alias_check, s);
    }
    return verb_view_referrers_visit(v, leaving, alias_check, s);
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
    TRY(name_push(s, &s->leaving, name));
    s->user = s->leaving->text;
    return OK;
}

/* --- taking off --- */

static enum err targets_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    struct verb_memberships *s = user;
    for (size_t i = 0; i < old->n; i++) {
        bool leaves;
        TRY(is_leaving(v, s, old->list[i], &leaves));
        if (!leaves) {
            TRY(verb_targets_add(v, made, old->list[i]));
        }
    }
    s->emptied = made->n == 0;
    return OK;
}

/* A user whose forward ends keeps the address. */
static enum err alias_leave(struct verb *v, struct verb_memberships *s, const char *alias)
{
    bool taken = true;
    arena_reset(&v->arena);
    TRY(verb_alias_follow(v, alias, targets_edit, s));
    if (!s->emptied) {
        verb_say(v, "taken off %s", verb_safe(&v->arena, alias));
        return OK;
    }
    if (!mail_address_is_whole_domain(alias)) {
        TRY(is_taken(v, alias, &taken));
    }
    verb_say(v, "taken off %s, which had no other target and is no alias or forward any more",
             verb_safe(&v->arena, alias));
    if (taken) {
        return OK;
    }
    verb_freed_address_warn(v, alias);
    return name_push(s, &s->leaving, alias);
}

/* Whether the address is another name with a detail. r: the address, resolved. */
static bool is_detail_of_other(const Pb__ReadResolveResult *r, const char *address)
{
    return r->name_bytes > 0 && r->name_bytes < mail_address_split_str(address).local.n;
}

/* ERR_NOTFOUND unless the address is a user's, or could be that of a removed one. */
static enum err address_check(struct verb *v, const char *address)
{
    const Pb__ResolvedTarget *user = NULL;
    const Pb__ReadResolveResult *r;
    struct verb_targets catch_all;
    TRY(store_optional(verb_account_find(v, address, &user)));
    TRY(verb_resolve(v, address, &r));
    if (user != NULL || is_detail_of_other(r, address)) {
        return OK;
    }
    if (r->domain[0] == '\0') {
        return ERR_NOTFOUND;
    }
    TRY(verb_alias_get_domain(v, r->domain, &catch_all));
    if (r->n_aliases == 0) {
        return r->n_targets == 0 ? OK : ERR_NOTFOUND;
    }
    return mail_address_is_whole_domain(r->aliases[0]) && verb_targets_domain(&catch_all) == NULL ? OK : ERR_NOTFOUND;
}

/* Calls `leave` for each alias that is found, and searches again as long as it adds to the leaving addresses. */
static enum err aliases_leave(struct verb *v, struct verb_memberships *s,
                              enum err (*leave)(struct verb *v, struct verb_memberships *s, const char *alias),
                              size_t *out_n)
{
    size_t n = 0;
    for (const struct name *searched = NULL; searched != s->leaving;) {
        searched = s->leaving;
        TRY(search_run(v, s));
        for (const struct name *alias = s->found; alias != NULL; alias = alias->next, n++) {
            TRY(leave(v, s, alias->text));
        }
    }
    *out_n = n;
    return OK;
}

enum err verb_memberships_end(struct verb *v, const char *address, size_t *out_changed)
{
    SCOPED(search_fini) struct verb_memberships s = {.tenant = 0};
    TRY(search_begin(v, address, &s));
    TRY(address_check(v, address));
    return aliases_leave(v, &s, alias_leave, out_changed);
}

/* --- a user who leaves --- */

const struct verb_cell verb_membership_cells[] = {
    {"alias", CELL_TEXT, "Address of the alias or forward."},
    {"outcome", CELL_TEXT,
     "What happens to the alias when the user is removed. `left` means that the user is taken off the alias's targets. "
     "If the alias has no other target, it is either left unchanged (`kept`) or deleted (`removed`)."},
    {"kind", CELL_TEXT,
     "Type of the alias: `own` (leads only to the user), `list`, `forward` (another user's forward) or `catch-all`.",
     .only = FORM_TABLE | FORM_JSON},
    {NULL},
};

enum membership_kind { MEMBERSHIP_OWN, MEMBERSHIP_LIST, MEMBERSHIP_FORWARD, MEMBERSHIP_CATCH_ALL };

/* An alias that names the user, or one of the user's own aliases. */
struct membership {
    struct verb_memberships *search;
    const char *alias;
    enum membership_kind kind;
    bool has_mailbox;
    bool has_others; /* It has a target besides the user and itself. */
};

static enum err membership_find_others(struct verb *v, struct membership *io, const struct verb_targets *targets)
{
    io->has_others = false;
    for (size_t i = 0; i < targets->n && !io->has_others; i++) {
        bool leaves;
        TRY(is_leaving(v, io->search, targets->list[i], &leaves));
        io->has_others = !leaves && !verb_name_same(v, targets->list[i], io->alias);
    }
    return OK;
}

/* The alias that remains of an earlier leaver's mailbox is still that person's forward. */
static enum err membership_read(struct verb *v, struct verb_memberships *s, const char *alias, struct membership *out)
{
    struct membership m = {.search = s, .alias = alias, .kind = MEMBERSHIP_CATCH_ALL};
    const Pb__ResolvedTarget *forwarder = NULL;
    struct verb_targets targets;
    bool has_left;
    arena_reset(&v->arena);
    TRY(verb_alias_get(v, alias, &targets));
    TRY(membership_find_others(v, &m, &targets));
    if (!mail_address_is_whole_domain(alias)) {
        TRY(store_optional(verb_account_find(v, alias, &forwarder)));
        TRY(verb_leaver_is_marked(v, alias, &has_left));
        m.has_mailbox = forwarder != NULL;
        m.kind = m.has_others ? MEMBERSHIP_LIST : MEMBERSHIP_OWN;
        if (m.has_mailbox || has_left) {
            m.kind = MEMBERSHIP_FORWARD;
        }
    }
    *out = m;
    return OK;
}

static enum err own_alias_collect(struct verb *v, struct verb_memberships *s, const char *alias)
{
    struct membership m;
    TRY(membership_read(v, s, alias, &m));
    if (m.kind != MEMBERSHIP_OWN) {
        return OK;
    }
    return name_push(s, &s->leaving, alias);
}

enum err verb_memberships_open(struct verb *v, const char *address, struct verb_memberships **out)
{
    size_t n;
    *out = mem_zalloc(sizeof(**out));
    TRY_ALLOC(*out);
    TRY(search_begin(v, address, *out));
    return aliases_leave(v, *out, own_alias_collect, &n);
}

void verb_memberships_close(struct verb_memberships **io)
{
    if (*io != NULL) {
        search_fini(*io);
        mem_free(*io);
    }
}

enum err verb_memberships_is_own(struct verb *v, const struct verb_memberships *s, const char *address, bool *out)
{
    return is_leaving(v, s, address, out);
}

static bool membership_stays(const struct membership *m, struct verb_memberships_leave how)
{
    return (m->kind == MEMBERSHIP_OWN && how.address_stays) ||
           (m->kind == MEMBERSHIP_CATCH_ALL && !m->has_others && how.mailbox_stays);
}

/* Reports whether none of the targets that remain of a colleague's forward or a catch-all has a reader. */
static bool forward_rest_is_unread(struct verb *v, const struct membership *m)
{
    struct verb_targets targets = {.n = 0};
    bool unread = verb_alias_get(v, m->alias, &targets) == OK;
    for (size_t i = 0; unread && i < targets.n; i++) {
        bool leaves;
        unread = is_leaving(v, m->search, targets.list[i], &leaves) == OK &&
                 (leaves || verb_address_is_unread(v, targets.list[i], m->search->user));
    }
    return unread;
}

static void membership_warn(struct verb *v, const struct membership *m, struct verb_memberships_leave how)
{
    const char *leaver = m->search->user;
    bool unread = false;
    if (m->kind == MEMBERSHIP_CATCH_ALL && !m->has_others) {
        unread = membership_stays(m, how) && verb_mailbox_is_unread(v, leaver, leaver);
    } else if (m->kind == MEMBERSHIP_LIST) {
        unread = verb_address_is_unread(v, m->alias, leaver);
    } else if (m->has_others) {
        unread = forward_rest_is_unread(v, m);
    } else if (m->has_mailbox) {
        unread = verb_mailbox_is_unread(v, m->alias, leaver);
    } else {
        verb_warn(v,
                  "%s is the address of a user who left earlier. The address has no mailbox and only forwards mail, so "
                  "it will stop working when its forward is removed; to keep the address, add it again as an alias",
                  verb_safe(&v->arena, m->alias));
    }
    if (unread) {
        verb_unread_warn(v, m->alias);
    }
}

/* A forward that would only keep a copy is removed. */
static enum err membership_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    struct membership *m = user;
    TRY(membership_find_others(v, m, old));
    if (!m->has_others) {
        return OK;
    }
    return targets_edit(v, old, made, m->search);
}

static enum err membership_leave(struct verb *v, struct verb_memberships *s, const char *alias,
                                 struct verb_memberships_leave how)
{
    static const char *const kinds[] = {"own", "list", "forward", "catch-all"};
    struct membership m;
    TRY(membership_read(v, s, alias, &m));
    const bool stays = membership_stays(&m, how);
    if (!stays && !how.dry_run) {
        TRY(verb_alias_follow(v, alias, membership_edit, &m));
    }
    const char *outcome = m.has_others ? "left" : "removed";
    VERB_ROW(v, {"alias", .text = alias}, {"outcome", .text = stays ? "kept" : outcome},
             {"kind", .text = kinds[m.kind]});
    return OK;
}

enum err verb_memberships_warn(struct verb *v, struct verb_memberships *s, struct verb_memberships_leave how)
{
    for (const struct name *alias = s->found; alias != NULL; alias = alias->next) {
        struct membership m;
        TRY(membership_read(v, s, alias->text, &m));
        membership_warn(v, &m, how);
    }
    return OK;
}

/* An own alias is removed after all that name it, so that a repeated run still finds them. */
enum err verb_memberships_leave(struct verb *v, struct verb_memberships *s, struct verb_memberships_leave how)
{
    TRY(verb_memberships_warn(v, s, how));
    for (const struct name *alias = s->found; alias != NULL; alias = alias->next) {
        TRY(membership_leave(v, s, alias->text, how));
    }
    for (const struct name *own = s->leaving; own->next != NULL; own = own->next) {
        TRY(membership_leave(v, s, own->text, how));
    }
    return OK;
}

/* --- advice --- */

static enum err found_describe(const void *of, struct buf *out)
{
    const struct name *alias = of;
    for (size_t n = 0; alias != NULL && n < ADVISED_MAX; alias = alias->next, n++) {
        TRY(buf_printf(out, "%s%s", n == 0 ? "" : ", ", alias->text));
    }
    return buf_append_str(out, alias != NULL ? " and others" : "");
}

void verb_memberships_advise(struct verb *v, const char *address)
{
    SCOPED(search_fini) struct verb_memberships s = {.tenant = 0};
    if (search_begin(v, address, &s) != OK || search_run(v, &s) != OK || s.found == NULL) {
        return; /* the removal is done, and does not fail for its advice */
    }
    const char *aliases = verb_text_of(&v->arena, found_describe, s.found);
    address = verb_safe(&v->arena, address);
    verb_advise(v,
                "%s is still a target of %s, so the address's next user would get that mail; `pillarbox ctl user "
                "remove %s --from-aliases` removes it from them",
                address, verb_safe(&v->arena, aliases != NULL ? aliases : "aliases"), address);
}
