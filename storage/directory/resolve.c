#include "storage/directory/resolve.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/alias_domains.h"
#include "storage/directory/delimiters.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/pending.h"
#include "storage/directory/relayed.h"
#include "storage/directory/settings.h"

#define POSTMASTER_DOMAINS_MAX 1000 /* domains searched for a postmaster */

/* An address to be looked at. */
struct work {
    struct slice address;
    struct slice alias;  /* the alias that named it */
    struct slice detail; /* of the address that the alias stood for, with its delimiter */
    struct dir_account forwarder;
    const struct work *parent; /* that address; NULL for the first */
    bool stays;                /* an alias domain has led here, and those lead only to domains of ours */
    bool as_asked;             /* it has the local part that the caller has given */
};

/* An account whose forward was followed. */
struct forward {
    struct forward *next;
    struct dir_target target;
    struct slice domain;
};

struct resolver {
    const struct store *store;
    struct arena *arena;
    struct dir_resolved *out;
    struct work work[DIR_WORK_MAX]; /* each address once for each forwarder */
    bool follow_forwards;
    size_t n;
    bool overflow;              /* `work` lacks an address */
    bool reached[DIR_WORK_MAX]; /* for each work: it is an account or a remote address */
    struct forward *forwards;   /* that were followed */
    bool has_delimiters;        /* they are read for the first unknown name that may have one */
    struct detail_delimiters delimiters;
};

static void enqueue(struct resolver *r, const struct work *w)
{
    for (size_t i = 0; i < r->n; i++) {
        if (r->work[i].forwarder.account.v == w->forwarder.account.v && slice_ieq(r->work[i].address, w->address)) {
            return;
        }
    }
    if (r->n < DIR_WORK_MAX) {
        r->work[r->n++] = *w;
    } else {
        r->overflow = true;
    }
}

static void add_target(struct resolver *r, const struct dir_target *t)
{
    for (size_t i = 0; i < r->out->n; i++) {
        const struct dir_target *have = &r->out->targets[i];
        bool same_account = t->account.account.v != 0 && have->account.account.v == t->account.account.v;
        if (same_account ||
            (t->account.account.v == 0 && have->account.account.v == 0 && slice_ieq(have->name, t->name))) {
            return;
        }
    }
    if (r->out->n < DIR_WORK_MAX) { /* each work gives one at most */
        r->out->targets[r->out->n++] = *t;
    }
}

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
static enum err expand_alias(struct resolver *r, const struct dir_name *n, struct work next)
{
    struct dir_targets list;
    TRY(dir_alias_get(r->store, n, r->arena, &list));
    if (r->out->n_aliases < DIR_WORK_MAX) {
        r->out->aliases[r->out->n_aliases++] = next.alias;
    }
    for (size_t i = 0; i < list.n; i++) {
        struct work one = next;
        one.address = list.list[i];
        one.stays = slice_istarts_with(one.address, "@");
        if (one.stays) { /* the other domain's names decide where the detail begins */
            struct slice domain = slice_sub(one.address, 1, one.address.n);
            TRY(address_move(r->arena, one.parent->address, domain, &one.address));
            one.detail = one.parent->detail;
            one.as_asked = one.parent->as_asked;
        }
        enqueue(r, &one);
    }
    return OK;
}

/* ERR_NOTFOUND: the account gets the mail itself. */
static enum err try_forward(struct resolver *r, const struct dir_name *n, struct work next)
{
    if (!r->follow_forwards) {
        struct dir_targets list;
        TRY(dir_alias_get(r->store, n, r->arena, &list));
        r->out->forwards = true;
        return ERR_NOTFOUND;
    }
    for (const struct work *w = next.parent; w != NULL; w = w->parent) {
        if (w->forwarder.account.v == next.forwarder.account.v) {
            return ERR_NOTFOUND;
        }
    }
    return expand_alias(r, n, next);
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
    return dir_setting_exists(s, PB__SETTING_KIND__SETTING_LOGIN_URL, domain, &io->has_login_url);
}

static bool has_account(const struct dir_target *list, size_t n, struct account_id account)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i].account.account.v == account.v) {
            return true;
        }
    }
    return false;
}

static enum err add_answering(struct resolver *r, struct slice domain, struct dir_target *t)
{
    struct dir_resolved *out = r->out;
    if (out->n_answering == DIR_TARGETS_MAX || has_account(out->answering, out->n_answering, t->account.account)) {
        return OK;
    }
    if (out->answering == NULL) {
        out->answering = arena_calloc(r->arena, DIR_TARGETS_MAX, sizeof(*out->answering));
    }
    TRY_ALLOC(out->answering);
    TRY(find_settings(r->store, domain, t));
    out->answering[out->n_answering++] = *t;
    return OK;
}

/* Those that keep a copy answer when they get it. */
static void drop_answering_targets(struct dir_resolved *io)
{
    size_t n = 0;
    for (size_t i = 0; i < io->n_answering; i++) {
        if (!has_account(io->targets, io->n, io->answering[i].account.account)) {
            io->answering[n++] = io->answering[i];
        }
    }
    io->n_answering = n;
}

static enum err forward_remember(struct resolver *r, struct slice domain, const struct dir_target *t)
{
    const struct forward f = {.next = r->forwards, .target = *t, .domain = domain};
    r->forwards = arena_dup(r->arena, &f, sizeof(f));
    return r->forwards == NULL ? ERR_NOMEM : OK;
}

/* An account or an alias of exactly this name. ERR_NOTFOUND. */
static enum err try_name(struct resolver *r, const struct work *w, const struct dir_name *n, struct slice detail)
{
    const char *text = dir_name_text(r->arena, n);
    TRY_ALLOC(text);
    struct dir_target t = {.name = slice_str(text), .detail = detail, .alias = w->alias};
    struct work next = {.alias = t.name, .detail = detail, .forwarder = w->forwarder, .parent = w};
    if (n->local.n == 0) {
        return expand_alias(r, n, next);
    }
    enum err e = dir_account_get(r->store, n, &t.account);
    if (e == ERR_NOTFOUND) {
        return expand_alias(r, n, next);
    }
    TRY(e);
    TRY(find_vacation(r->store, text, &t.has_vacation));
    next.forwarder = t.account;
    r->reached[w - r->work] = true;
    e = try_forward(r, n, next);
    if (e == OK) {
        TRY(forward_remember(r, n->domain, &t));
    }
    if (e == OK && t.has_vacation) {
        return add_answering(r, n->domain, &t);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(find_settings(r->store, n->domain, &t));
    add_target(r, &t);
    return OK;
}

/* Looks a name up in each spelling of the domain that is ours: where both are, each has names of its own. */
static enum err try_domains(struct resolver *r, const struct work *w, const struct dir_spellings *ours,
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
static enum err try_local(struct resolver *r, const struct work *w, const struct dir_spellings *ours,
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

static enum err add_relayed(struct resolver *r, const struct work *w, struct slice domain)
{
    struct dir_target t = {.name = w->address, .alias = w->alias, .forwarder = w->forwarder, .relayed = true};
    if (t.alias.n == 0) { /* older frontends take it for a forward, which needs an alias */
        TRY(address_move(r->arena, slice_str("@"), domain, &t.alias));
    }
    r->reached[w - r->work] = true;
    add_target(r, &t);
    return OK;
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
static void name_note(struct resolver *r, const struct work *w, size_t bytes)
{
    if (w->as_asked) {
        r->out->name_bytes = bytes;
    }
}

/* What the local part has from a delimiter on, or else the detail that an alias has passed on. */
static struct slice detail_at(const struct work *w, struct slice local, size_t at)
{
    return at + 1 < local.n ? slice_sub(local, at, local.n) : w->detail;
}

/* A user, an alias or, with `has_list`, a listed name that is the first `bytes` of the local part. ERR_NOTFOUND. */
static enum err try_beginning(struct resolver *r, const struct work *w, const struct dir_spellings *ours,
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
static enum err try_details(struct resolver *r, const struct work *w, const struct dir_spellings *ours,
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
static enum err look_further(struct resolver *r, const struct work *w, const struct dir_spellings *ours,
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

static enum err look_up(struct resolver *r, const struct work *w, const struct dir_spellings *ours, struct slice local)
{
    enum err e = try_beginning(r, w, ours, local, local.n, false);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    r->out->missed = true;
    return look_further(r, w, ours, local);
}

/* The other domain of a rename counts as a last spelling. */
static enum err other_domain_add(struct resolver *r, const struct work *w, struct dir_spellings *io)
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

/* Whether an alias has led into another customer's pending domain. One without a tenant is a customer by itself.
 * The aliases between the two domains of a rename lead to names that have moved, or are about to. */
static enum err leaves_for_pending(const struct resolver *r, const struct work *w, struct slice domain, bool *out)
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
    if (dir_state_is_unproven(to.proof.state)) {
        TRY(store_required(dir_domain_get(r->store, named_in, &from)));
        TRY(dir_domain_rename_get(r->store, r->arena, domain, &rename));
        *out = (to.tenant == 0 || to.tenant != from.tenant) && !slice_eq(rename.other, named_in);
    }
    return OK;
}

/* out_domain: as it is stored, empty when it is not ours. ERR_NOTFOUND when nobody has the name there. */
static enum err resolve_one(struct resolver *r, struct work *w, struct slice *out_domain)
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
static void add_other(struct resolver *r, const struct work *w, bool ours)
{
    if (!ours && !w->stays) {
        struct dir_target t = {.name = w->address, .alias = w->alias, .forwarder = w->forwarder};
        r->reached[w - r->work] = true;
        add_target(r, &t);
    } else if (r->out->n_nobody < DIR_WORK_MAX) {
        r->out->nobody[r->out->n_nobody++] = w->address;
    }
}

static bool forward_reaches_anybody(const struct resolver *r, struct account_id account)
{
    for (size_t i = 0; i < r->n; i++) {
        if (r->reached[i] && r->work[i].forwarder.account.v == account.v) {
            return true;
        }
    }
    return false;
}

/* A member of an alias whose forward leads only to removed users keeps the mail. If there is no target at all, the
 * frontend sees to that. */
static enum err add_vain_forwarders(struct resolver *r)
{
    for (struct forward *f = r->forwards; f != NULL && r->out->n > 0 && r->out->n_nobody > 0; f = f->next) {
        if (!forward_reaches_anybody(r, f->target.account.account)) {
            TRY(find_settings(r->store, f->domain, &f->target));
            add_target(r, &f->target);
        }
    }
    return OK;
}

/* Only aliases lead out of a domain. */
static enum err mark_other_owners(const struct store *s, struct dir_resolved *io)
{
    if (io->n_aliases == 0) {
        return OK;
    }
    for (struct dir_target *t = io->targets; io->row.tenant != 0 && t < io->targets + io->n; t++) {
        struct dir_domain reached;
        if (t->account.account.v != 0) {
            TRY(store_required(dir_domain_get(s, mail_address_split(t->name).domain, &reached)));
            t->other_owner = reached.tenant != io->row.tenant;
        }
    }
    return OK;
}

static enum err resolve_all(struct resolver *r)
{
    for (size_t i = 0; i < r->n && !r->overflow; i++) {
        struct slice domain;
        enum err e = resolve_one(r, &r->work[i], &domain);
        if (e != OK && e != ERR_NOTFOUND) {
            return e;
        }
        r->out->missed = r->out->missed || domain.n == 0;
        if (i == 0) {
            r->out->domain = domain;
        } else if (domain.n == 0 || e == ERR_NOTFOUND) {
            add_other(r, &r->work[i], domain.n > 0);
        }
    }
    if (r->overflow) {
        r->out->n = r->out->n_answering = r->out->n_nobody = 0;
    }
    TRY(add_vain_forwarders(r));
    drop_answering_targets(r->out);
    if (r->out->domain.n > 0) {
        r->out->kind = r->out->n > 0 || r->overflow ? DIR_LOCAL : DIR_NO_SUCH_USER;
        TRY(store_required(dir_domain_get(r->store, r->out->domain, &r->out->row)));
        return mark_other_owners(r->store, r->out);
    }
    return dir_domains_empty(r->store, &r->out->no_domains);
}

static enum err resolve_address(const struct store *s, struct arena *a, struct slice address, bool follow_forwards,
                                struct dir_resolved *out)
{
    struct resolver *r = arena_zalloc(a, sizeof(*r));
    TRY_ALLOC(r);
    memset(out, 0, sizeof(*out));
    out->kind = DIR_NOT_LOCAL;
    r->store = s;
    r->arena = a;
    r->out = out;
    r->follow_forwards = follow_forwards;
    struct work first = {.address = address, .as_asked = true};
    if (slice_ieq_str(address, "postmaster")) {
        out->missed = true; /* in the domains before the one that has a postmaster */
        TRY(find_postmaster(r, &first.address));
    }
    enqueue(r, &first);
    return resolve_all(r);
}

enum err dir_resolve(const struct store *s, struct arena *a, struct slice address, struct dir_resolved *out)
{
    return resolve_address(s, a, address, false, out);
}

enum err dir_resolve_forwarded(const struct store *s, struct arena *a, struct slice address, struct dir_resolved *out)
{
    return resolve_address(s, a, address, true, out);
}
