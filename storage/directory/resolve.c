#include "storage/directory/resolve.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/access_settings.h"
#include "storage/directory/alias_domains.h"
#include "storage/directory/delimiters.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/journal_settings.h"
#include "storage/directory/pending.h"
#include "storage/directory/personal_forward.h"
#include "storage/directory/relayed.h"
#include "storage/directory/resolve_graph.h"
#include "storage/directory/settings.h"

#define POSTMASTER_DOMAINS_MAX 1000 /* domains searched for a postmaster */
/* Many addresses can lead to the same alias, so the reading of targets has a limit of its own. */
#define READ_BYTES_MAX (8 * 1024 * 1024)
#define PROBE_WORK_MAX 16 /* A name that leads to more addresses than this counts as known. */
#define READ_ROW_BYTES 32 /* What each target costs beside its text. */

struct resolver {
    const struct store *store;
    struct arena *arena;
    struct dir_resolved *out;
    struct resolve_graph graph;
    bool follow_forwards;
    bool probing;           /* Only the existence of the address matters, so alias domains lead into moved domains. */
    struct account_id sole; /* The only account whose personal forward may be followed. */
    size_t read_bytes;
    bool by_catch_all;   /* A catch-all was expanded. */
    bool branched;       /* An alias with several targets was expanded. */
    bool skipped;        /* The target of some forward was left out. */
    bool has_delimiters; /* they are read for the first unknown name that may have one */
    struct detail_delimiters delimiters;
};

/* The local part of an address that has one, in another domain. */
static enum err address_move(struct arena *a, struct slice address, struct slice domain, struct slice *out)
{
    struct slice local = mail_address_split(address).local;
    const char *text =
        arena_printf(a, "%.*s@%.*s", (int)local.n, (const char *)local.p, (int)domain.n, (const char *)domain.p);
    TRY_ALLOC(text);
    *out = slice_str(text);
    return OK;
}

/* next: what the work for all of its targets has in common. */
static enum err expand_targets(struct resolver *r, const struct dir_targets *list, struct resolve_work next)
{
    TRY(resolve_graph_add_alias(&r->graph, next.alias, next.via));
    r->branched = r->branched || list->n > 1;
    for (size_t i = 0; i < list->n; i++) {
        struct resolve_work one = next;
        one.address = list->list[i];
        one.stays = slice_istarts_with(one.address, "@");
        if (one.stays) { /* the other domain's names decide where the detail begins */
            struct slice domain = slice_sub(one.address, 1, one.address.n);
            TRY(address_move(r->arena, one.parent->address, domain, &one.address));
            one.detail = one.parent->detail;
            one.as_asked = one.parent->as_asked;
        }
        r->by_catch_all = r->by_catch_all || (!one.stays && slice_istarts_with(next.alias, "@"));
        r->read_bytes += one.address.n + READ_ROW_BYTES;
        TRY(resolve_graph_add_work(&r->graph, &one));
    }
    r->out->list = r->out->list || r->read_bytes > READ_BYTES_MAX;
    return OK;
}

/* Members who forward to the large list that they are on would multiply its size. They keep the mail instead. */
static bool repeats_large_list(const struct resolver *r, const struct dir_name *n, const struct resolve_work *next)
{
    return r->graph.work_max > DIR_WORK_MAX && n->local.n > 0 && resolve_graph_has_direct_alias(&r->graph, next->alias);
}

/* A removed leaver's forward is an alias. It passes on only mail that its tenant's aliases lead to it alone. */
static enum err admit_to_alias(struct resolver *r, const struct dir_name *n, uint32_t via, bool *out)
{
    bool personal;
    TRY(dir_forward_is_personal(r->store, n, &personal));
    *out = !personal || (via == 0 && !r->branched && !r->by_catch_all && !r->out->personal);
    if (personal && *out && r->out->domain.n > 0) {
        struct dir_tenant asked;
        struct dir_tenant own;
        TRY(dir_domain_tenant(r->store, r->out->domain, &asked));
        TRY(dir_domain_tenant(r->store, n->domain, &own));
        *out = asked.id == 0 || asked.id == own.id;
    }
    r->out->personal = r->out->personal || (personal && *out);
    return OK;
}

static enum err expand_alias(struct resolver *r, const struct dir_name *n, struct resolve_work next)
{
    struct dir_targets list;
    if (repeats_large_list(r, n, &next)) {
        r->skipped = true;
        return OK;
    }
    const enum err e = dir_alias_get_within(r->store, n, r->arena, r->graph.work_max, &list);
    if (e == ERR_LIMIT) {
        r->out->list = true;
        return resolve_graph_add_alias(&r->graph, next.alias, next.via);
    }
    TRY(e);
    bool admitted;
    TRY(admit_to_alias(r, n, next.via, &admitted));
    if (!admitted) {
        r->skipped = true;
        return OK;
    }
    return expand_targets(r, &list, next);
}

static bool comes_from_forward_of(const struct resolve_work *w, struct account_id account)
{
    while (w != NULL && w->forwarder.account.v != account.v) {
        w = w->parent;
    }
    return w != NULL;
}

/* ERR_NOTFOUND: the account gets the mail itself. */
static enum err try_forward(struct resolver *r, const struct dir_name *n, const struct dir_target *t,
                            struct resolve_work next)
{
    struct dir_targets list;
    bool personal;
    TRY(dir_alias_get(r->store, n, r->arena, &list));
    r->out->forwards = true;
    if (!r->follow_forwards || comes_from_forward_of(next.parent, t->account.account)) {
        return ERR_NOTFOUND;
    }
    TRY(dir_forward_is_personal(r->store, n, &personal));
    if (personal && next.via != 0) {
        /* A colleague's mail must neither follow the leaver nor end in a closed mailbox. */
        r->skipped = true;
        return OK;
    }
    if (personal && (t->account.account.v != r->sole.v || r->out->personal)) {
        return ERR_NOTFOUND;
    }
    r->out->personal = r->out->personal || personal;
    next.forwarder = t->account;
    TRY(resolve_graph_add_forwarder(&r->graph, t, next.via, &next.via));
    return expand_targets(r, &list, next);
}

/* Whether scripts may run for the user's mail: the user's own, or global ones. */
static enum err find_sieve(const struct store *s, struct slice user, struct slice domain, bool *out)
{
    bool marked;
    bool of_domain;
    bool of_cluster;
    TRY(dir_setting_exists(s, PB__SETTING_KIND__SETTING_HAS_SCRIPTS, user, &marked));
    TRY(dir_setting_exists(s, PB__SETTING_KIND__SETTING_SIEVE_GLOBAL, domain, &of_domain));
    TRY(dir_setting_exists(s, PB__SETTING_KIND__SETTING_SIEVE_GLOBAL, slice_str("*"), &of_cluster));
    *out = marked || of_domain || of_cluster;
    return OK;
}

static enum err find_vacation(const struct store *s, const char *user, bool *out)
{
    Pb__Setting *setting = NULL;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(store_optional(dir_setting_get(s, PB__SETTING_KIND__SETTING_VACATION, user, &arena, &setting)));
    *out = setting != NULL && setting->vacation->enabled;
    return OK;
}

static enum err find_settings(const struct store *s, struct slice domain, struct dir_target *io)
{
    TRY(dir_setting_exists(s, PB__SETTING_KIND__SETTING_SENDERS, io->name, &io->has_senders));
    TRY(find_sieve(s, io->name, domain, &io->has_sieve));
    io->has_sieve = io->has_sieve || io->has_vacation;
    struct dir_tenant tenant;
    TRY(dir_domain_tenant(s, domain, &tenant));
    io->tenant = tenant.id;
    io->suspended = tenant.suspended;
    TRY(dir_journals_of_user(s, domain, io));
    return dir_setting_exists(s, PB__SETTING_KIND__SETTING_LOGIN_URL, domain, &io->has_login_url);
}

/* An account or an alias of exactly this name. ERR_NOTFOUND. */
static enum err try_name(struct resolver *r, const struct resolve_work *w, const struct dir_name *n,
                         struct slice detail)
{
    const char *text = dir_name_text(r->arena, n);
    TRY_ALLOC(text);
    struct dir_target t = {.name = slice_str(text), .detail = detail, .alias = w->alias};
    struct resolve_work next = {
        .alias = t.name, .detail = detail, .forwarder = w->forwarder, .via = w->via, .parent = w};
    if (n->local.n == 0) {
        return expand_alias(r, n, next);
    }
    enum err e = dir_account_get(r->store, n, &t.account);
    if (e == ERR_NOTFOUND) {
        return expand_alias(r, n, next);
    }
    TRY(e);
    TRY(find_vacation(r->store, text, &t.has_vacation));
    TRY(find_settings(r->store, n->domain, &t));
    if (w->parent == NULL) { /* Nobody logs in through an alias. */
        TRY(dir_access_summary(r->store, text, &t.denied_protocols, &t.has_networks));
    }
    e = try_forward(r, n, &t, next);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return resolve_graph_add_target(&r->graph, &t, w->via);
}

/* Looks a name up in each spelling of the domain that is ours: where both are, each has names of its own. */
static enum err try_domains(struct resolver *r, const struct resolve_work *w, const struct dir_spellings *ours,
                            struct slice local, struct slice detail)
{
    for (size_t i = 0; i < ours->n; i++) {
        struct dir_name n = {.local = local, .domain = ours->list[i]};
        enum err e = try_name(r, w, &n, detail);
        if (e != ERR_NOTFOUND) {
            return e;
        }
        r->out->missed = true;
    }
    return ERR_NOTFOUND;
}

/* local: as written. ERR_NOTFOUND also for what cannot be a local part, because it has a space for instance. */
static enum err try_local(struct resolver *r, const struct resolve_work *w, const struct dir_spellings *ours,
                          struct slice local, struct slice detail)
{
    struct dir_name n;
    const char *text = arena_printf(r->arena, "%.*s@%.*s", (int)local.n, (const char *)local.p, (int)ours->list[0].n,
                                    (const char *)ours->list[0].p);
    TRY_ALLOC(text);
    enum err e = dir_name_parse(r->arena, slice_str(text), &n);
    if (e == ERR_INVAL) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    return try_domains(r, w, ours, n.local, detail);
}

static enum err add_relayed(struct resolver *r, const struct resolve_work *w, struct slice domain)
{
    struct dir_target t = {.name = w->address, .alias = w->alias, .forwarder = w->forwarder, .relayed = true};
    if (t.alias.n == 0) { /* older frontends take it for a forward, which needs an alias */
        TRY(address_move(r->arena, slice_str("@"), domain, &t.alias));
    }
    return resolve_graph_add_target(&r->graph, &t, w->via);
}

/* What the relayed spellings of a domain say of a name. */
struct relaying {
    enum dir_relayed how;
    struct slice domain;
};

static enum err relaying_find(struct resolver *r, const struct dir_spellings *ours, struct slice local,
                              struct relaying *out)
{
    struct relaying best = {.how = DIR_RELAYED_NEVER};
    for (size_t i = 0; i < ours->n && best.how <= DIR_RELAYED_UNLISTED; i++) {
        enum dir_relayed how;
        TRY(dir_relayed_get(r->store, r->arena, ours->list[i], local, &how));
        if (how != DIR_RELAYED_NEVER) {
            best = (struct relaying){how, ours->list[i]};
        }
    }
    *out = best;
    return OK;
}

/* The work's address stands for a name of this length. */
static void name_note(struct resolver *r, const struct resolve_work *w, size_t bytes)
{
    if (w->as_asked) {
        r->out->name_bytes = bytes;
    }
}

/* What the local part has from a delimiter on, or else the detail that an alias has passed on. */
static struct slice detail_at(const struct resolve_work *w, struct slice local, size_t at)
{
    return at + 1 < local.n ? slice_sub(local, at, local.n) : w->detail;
}

/* A user, an alias or, with `has_list`, a listed name that is the first `bytes` of the local part. ERR_NOTFOUND. */
static enum err try_beginning(struct resolver *r, const struct resolve_work *w, const struct dir_spellings *ours,
                              struct slice local, size_t bytes, bool has_list)
{
    struct relaying relaying = {.how = DIR_RELAYED_NEVER};
    enum err e = try_local(r, w, ours, slice_sub(local, 0, bytes), detail_at(w, local, bytes));
    if (e == ERR_NOTFOUND && has_list) {
        TRY(relaying_find(r, ours, slice_sub(local, 0, bytes), &relaying));
    }
    TRY(relaying.how == DIR_RELAYED_LISTED ? add_relayed(r, w, relaying.domain) : e);
    name_note(r, w, bytes);
    return OK;
}

/* Without a list the next server's names are unknown, and any delimiter but "+" may be part of one. */
static struct detail_delimiters delimiters_in(const struct resolver *r, enum dir_relayed how)
{
    if (how != DIR_RELAYED_ALL) {
        return r->delimiters;
    }
    if (detail_delimiters_have(&r->delimiters, DETAIL_USUAL_DELIMITER)) {
        return detail_delimiters_usual();
    }
    return (struct detail_delimiters){{0}};
}

/* The longest name wins, so "anna-maria-x" is anna's only if nobody has "anna-maria". ERR_NOTFOUND also if an alias
 * domain leads to a longer name than its own. */
static enum err try_details(struct resolver *r, const struct resolve_work *w, const struct dir_spellings *ours,
                            struct slice local, enum dir_relayed how)
{
    const struct detail_delimiters delimiters = delimiters_in(r, how);
    struct dir_target_domains targets;
    size_t longer = local.n;
    size_t bytes = detail_find_before(&delimiters, local, size_min(local.n, DIR_LOCAL_BYTES_MAX + 1));
    if (bytes == local.n) {
        return ERR_NOTFOUND;
    }
    TRY(dir_target_domains_get(r->store, r->arena, ours, &targets));
    for (; bytes < local.n; longer = bytes, bytes = detail_find_before(&delimiters, local, bytes)) {
        bool elsewhere;
        TRY(dir_target_domains_have(r->store, &targets, slice_sub(local, 0, longer), &elsewhere));
        if (elsewhere) {
            break;
        }
        enum err e = try_beginning(r, w, ours, local, bytes, how == DIR_RELAYED_UNLISTED);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    return ERR_NOTFOUND;
}

/* A local part that no user or alias has as it stands. ERR_NOTFOUND. */
static enum err look_further(struct resolver *r, const struct resolve_work *w, const struct dir_spellings *ours,
                             struct slice local)
{
    struct relaying relaying;
    TRY(relaying_find(r, ours, local, &relaying));
    if (relaying.how == DIR_RELAYED_LISTED) {
        name_note(r, w, local.n);
        return add_relayed(r, w, relaying.domain);
    }
    if (!r->has_delimiters && detail_find_possible(local) < local.n) {
        TRY(dir_delimiters_get(r->store, r->arena, &r->delimiters));
        r->has_delimiters = true;
    }
    enum err e = try_details(r, w, ours, local, relaying.how);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (relaying.how == DIR_RELAYED_ALL) { /* the catch-all's user could otherwise send as the other server's users */
        const struct detail_delimiters delimiters = delimiters_in(r, relaying.how);
        name_note(r, w, detail_find_first(&delimiters, local));
        return add_relayed(r, w, relaying.domain);
    }
    return try_domains(r, w, ours, slice_make(NULL, 0), detail_at(w, local, detail_find_first(&r->delimiters, local)));
}

static enum err look_up(struct resolver *r, const struct resolve_work *w, const struct dir_spellings *ours,
                        struct slice local)
{
    enum err e = try_beginning(r, w, ours, local, local.n, false);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    r->out->missed = true;
    return look_further(r, w, ours, local);
}

/* The other domain of a rename counts as a last spelling. */
static enum err other_domain_add(struct resolver *r, const struct resolve_work *w, struct dir_spellings *io)
{
    struct dir_domain_rename rename;
    TRY(dir_domain_rename_get(r->store, r->arena, io->list[0], &rename));
    if (!rename.whole || io->n == sizeof(io->list) / sizeof(io->list[0])) {
        return OK;
    }
    io->list[io->n++] = rename.other;
    if (w->parent == NULL) {
        r->out->other_domain = rename.other;
    }
    return OK;
}

static enum err resolve_address(struct resolver r, size_t work_max, struct slice address, struct dir_resolved *out);

/* An alias domain has only the names that its moved target still has here. Otherwise it would accept mail for any name,
 * and bounce it when the target's new server refuses it. ERR_NOTFOUND. */
static enum err moved_name_check(const struct resolver *r, struct slice address)
{
    struct dir_resolved found;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(resolve_address((struct resolver){.store = r->store, .arena = &arena, .probing = true}, PROBE_WORK_MAX, address,
                        &found));
    return found.kind == DIR_LOCAL ? OK : ERR_NOTFOUND;
}

/* Whether an alias has led into another customer's pending domain. One without a tenant is a customer by itself.
 * A domain that follows its MX records is remote for the aliases of all other domains.
 * The aliases between the two domains of a rename lead to names that have moved, or are about to.
 * ERR_NOTFOUND: see moved_name_check. */
static enum err leaves_for_pending(const struct resolver *r, const struct resolve_work *w, struct slice domain,
                                   bool *out)
{
    const struct slice named_in = mail_address_split(w->alias).domain;
    struct dir_domain from;
    struct dir_domain to;
    struct dir_domain_rename rename;
    *out = false;
    if (w->parent == NULL || slice_eq(named_in, domain)) {
        return OK;
    }
    TRY(store_required(dir_domain_get(r->store, domain, &to)));
    if (dir_state_is_unproven(to.proof.state) || to.follows_mx) {
        TRY(store_required(dir_domain_get(r->store, named_in, &from)));
        TRY(dir_domain_rename_get(r->store, r->arena, domain, &rename));
        *out = (dir_domain_follows_mx(&to) || to.tenant == 0 || to.tenant != from.tenant) &&
               !slice_eq(rename.other, named_in);
    }
    if (!*out || !w->stays || !dir_domain_follows_mx(&to)) {
        return OK;
    }
    if (r->probing) {
        *out = false;
        return OK;
    }
    return moved_name_check(r, w->address);
}

/* out_domain: as it is stored, empty when it is not ours. ERR_NOTFOUND when nobody has the name there. */
static enum err resolve_one(struct resolver *r, struct resolve_work *w, struct slice *out_domain)
{
    bool leaves;
    struct dir_spellings ours;
    struct mail_address address = mail_address_split(w->address);
    *out_domain = slice_make(NULL, 0);
    enum err e = dir_domain_find(r->store, r->arena, address.domain, &ours);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    if (ours.n == 0 || address.local.n == 0) {
        return OK;
    }
    TRY(leaves_for_pending(r, w, ours.list[0], &leaves));
    if (leaves) {
        w->stays = false;
        return OK;
    }
    *out_domain = ours.list[0];
    TRY(other_domain_add(r, w, &ours));
    return look_up(r, w, &ours, address.local);
}

/* RFC 5321, 4.5.1: <postmaster> without a domain means somebody wherever mail is taken. It is mail for who runs the
 * server, so no tenant gets it. */
static enum err find_postmaster(struct resolver *r, struct slice *io_address)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&prefix, r->store, DIRECTORY_DOMAINS);
    TRY(scan_open(&sc, r->store, &prefix));
    for (size_t i = 0; i < POSTMASTER_DOMAINS_MAX; i++) {
        struct dir_name n = {.local = slice_str("postmaster")};
        struct slice value;
        struct dir_domain row;
        bool there = false;
        enum err e = scan_next(&sc, &n.domain, &value);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(store_required(dir_domain_get(r->store, n.domain, &row)));
        if (row.tenant == 0 && !dir_state_is_unproven(row.proof.state)) {
            TRY(dir_name_taken(r->store, &n, &there));
        }
        if (there) {
            const char *found = dir_name_text(r->arena, &n);
            TRY_ALLOC(found);
            *io_address = slice_str(found);
            return OK;
        }
    }
    return OK;
}

/* Adds an address that an alias names and that has no account here: it is remote, or nobody's. */
static enum err add_other(struct resolver *r, const struct resolve_work *w, bool ours)
{
    if (ours || w->stays) {
        return resolve_graph_add_nobody(&r->graph, w->address);
    }
    const struct dir_target t = {.name = w->address, .alias = w->alias, .forwarder = w->forwarder};
    return resolve_graph_add_target(&r->graph, &t, w->via);
}

static void mark_owners(const struct resolver *r)
{
    struct dir_resolved *out = r->out;
    /* Only aliases lead out of a domain. */
    for (size_t i = 0; i < out->n && out->n_aliases > 0 && out->row.tenant != 0; i++) {
        struct dir_target *t = &out->targets[i];
        t->other_owner = t->account.account.v != 0 && t->tenant != out->row.tenant;
    }
    if (out->n == 1 && out->n_nobody == 0 && !r->by_catch_all && !out->targets[0].other_owner) {
        out->sole = out->targets[0].account.account;
    }
}

static enum err visit_all(struct resolver *r)
{
    for (struct resolve_work *w = r->graph.first; w != NULL && !r->out->list; w = w->next) {
        struct slice domain;
        enum err e = resolve_one(r, w, &domain);
        TRY(store_optional(e));
        r->out->missed = r->out->missed || domain.n == 0;
        if (w->parent == NULL) {
            r->out->domain = domain;
        } else if (domain.n == 0 || e == ERR_NOTFOUND) {
            TRY(add_other(r, w, domain.n > 0));
        }
    }
    return OK;
}

static enum err resolve_all(struct resolver *r, struct slice address)
{
    struct dir_resolved *out = r->out;
    struct resolve_work first = {.address = address, .as_asked = true};
    if (slice_ieq_str(address, "postmaster")) {
        out->missed = true; /* in the domains before the one that has a postmaster */
        TRY(find_postmaster(r, &first.address));
    }
    TRY(resolve_graph_add_work(&r->graph, &first));
    TRY(visit_all(r));
    if (out->list) {
        out->n = out->n_forwarders = out->n_nobody = 0;
    }
    /* A user whose forward leads only to removed users keeps the mail. If there is no target at all, the frontend sees
     * to that. */
    if (r->skipped || (out->n > 0 && out->n_nobody > 0)) {
        TRY(resolve_graph_keep_dead_ends(&r->graph));
    }
    TRY(resolve_graph_finish(&r->graph));
    if (out->domain.n == 0) {
        return dir_domains_empty(r->store, &out->no_domains);
    }
    out->kind = out->n > 0 || out->list ? DIR_LOCAL : DIR_NO_SUCH_USER;
    TRY(store_required(dir_domain_get(r->store, out->domain, &out->row)));
    mark_owners(r);
    return dir_journals_of_address(r->store, r->arena, out);
}

/* The caller has set the resolver's store and arena, and how it treats forwards. */
static enum err resolve_address(struct resolver r, size_t work_max, struct slice address, struct dir_resolved *out)
{
    *out = (struct dir_resolved){.kind = DIR_NOT_LOCAL};
    r.out = out;
    r.graph = (struct resolve_graph){.arena = r.arena, .out = out, .work_max = work_max};
    const enum err e = resolve_all(&r, address);
    resolve_graph_fini(&r.graph);
    return e;
}

enum err dir_resolve(const struct store *s, struct arena *a, struct slice address, struct dir_resolved *out)
{
    return resolve_address((struct resolver){.store = s, .arena = a}, DIR_WORK_MAX, address, out);
}

enum err dir_resolve_forwarded(const struct store *s, struct arena *a, struct slice address, struct dir_resolved *io)
{
    const struct resolver r = {.store = s, .arena = a, .follow_forwards = true, .sole = io->sole};
    return resolve_address(r, DIR_WORK_MAX, address, io);
}

enum err dir_resolve_list(const struct store *s, struct arena *a, struct slice address, struct dir_resolved *out)
{
    TRY(dir_resolve(s, a, address, out));
    struct resolver r = {.store = s, .arena = a, .follow_forwards = true, .sole = out->sole};
    TRY(resolve_address(r, DIR_LIST_WORK_MAX, address, out));
    if (out->n > 0 || !out->forwards) {
        return OK;
    }
    r.follow_forwards = false;
    return resolve_address(r, DIR_LIST_WORK_MAX, address, out);
}
