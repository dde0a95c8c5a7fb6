/* ReadDomains: one domain with its owner, a page of them, or departures. ERR_INVAL. */
#include "proto/base/scope.h"
#include "storage/directory/departures.h"
#include "storage/directory/pending.h"
#include "storage/method/name_page.h"

#define COUNTED_ROWS_MAX 20000
#define SPELLINGS_ARENA_BYTES (64 * 1024)

_Static_assert(DEPARTURES_PAGE_MAX <= NAME_PAGE_MAX, "an answer has room for NAME_PAGE_MAX");

struct domain_listing {
    struct arena *arena;
    struct store store;
    const Pb__ReadDomains *req;
    uint64_t budget; /* of rows, for domains that have no counts */
    Pb__ReadDomainsResult answer;
};

static enum err domain_counts_fill(struct domain_listing *l, struct slice name, struct dir_domain d,
                                   Pb__HostedDomain *io)
{
    if (!d.counted && !l->req->counts) {
        return OK;
    }
    if (!d.counted) {
        enum err e = dir_domain_count(&l->store, name, &l->budget, &d.usage);
        if (e == ERR_LIMIT) {
            return OK;
        }
        TRY(e);
    }
    io->counts = dir_usage_message(l->arena, &d.usage);
    TRY_ALLOC(io->counts);
    return OK;
}

static enum err hosted_add(struct domain_listing *l, struct slice name, const struct dir_domain *d)
{
    struct dir_tenant owner = {.id = 0};
    Pb__HostedDomain *m = arena_alloc(l->arena, sizeof(*m));
    TRY_ALLOC(m);
    if (d->tenant != 0) {
        TRY(store_required(dir_tenant_get(&l->store, d->tenant, &owner)));
    }
    pb__hosted_domain__init(m);
    m->name = arena_slice_str(l->arena, name);
    m->tenant = d->tenant;
    m->tenant_name = arena_slice_str(l->arena, slice_str(owner.name));
    m->suspended = owner.suspended;
    m->generation = d->generation;
    m->since_ms = d->since_ms;
    m->counted = d->counted;
    m->state = d->proof.state;
    m->token = arena_strdup(l->arena, d->proof.token);
    m->claimant = d->proof.claimant;
    m->follows_mx = d->follows_mx;
    if (m->name == NULL || m->tenant_name == NULL || m->token == NULL) {
        return ERR_NOMEM;
    }
    l->answer.domains[l->answer.n_domains++] = m;
    return domain_counts_fill(l, name, *d, m);
}

static enum err domain_matches(struct slice name, const char *word, bool *out)
{
    struct dir_spellings all;
    SCOPED_ARENA(arena, SPELLINGS_ARENA_BYTES);
    *out = name_page_matches(name, word);
    if (*out) {
        return OK;
    }
    TRY(dir_domain_spellings(&arena, name, &all));
    for (size_t i = 0; i < all.n; i++) {
        *out = *out || name_page_matches(all.list[i], word);
    }
    return OK;
}

static enum err hosted_visit(void *ctx, struct slice name)
{
    struct domain_listing *l = ctx;
    struct dir_domain d;
    bool matches;
    TRY(domain_matches(name, l->req->search, &matches));
    if (!matches) {
        return OK;
    }
    TRY(store_required(dir_domain_get(&l->store, name, &d)));
    if (l->req->pending && !dir_state_is_open(d.proof.state)) {
        return OK;
    }
    return hosted_add(l, name, &d);
}

/* Operations give all spellings to one owner. Should they differ all the same, none of them is a tenant's. */
static enum err hosted_find(struct domain_listing *l, struct slice name)
{
    struct dir_spellings ours;
    struct dir_domain d;
    TRY(dir_domain_find(&l->store, l->arena, name, &ours));
    if (ours.n == 0) {
        return OK;
    }
    TRY(store_required(dir_domain_get(&l->store, ours.list[0], &d)));
    for (size_t i = 1; i < ours.n; i++) {
        struct dir_domain other;
        TRY(store_required(dir_domain_get(&l->store, ours.list[i], &other)));
        if (other.tenant != d.tenant) {
            d.tenant = 0;
        }
    }
    return hosted_add(l, ours.list[0], &d);
}

/* ERR_NOTFOUND: it has none. */
static enum err reservation_find(struct domain_listing *l)
{
    struct dir_name name;
    struct dir_account user;
    TRY(dir_name_parse(l->arena, slice_str(l->req->name), &name));
    TRY(hosted_find(l, name.domain));
    TRY(dir_account_get(&l->store, &name, &user));
    if (user.account.v != l->req->account) {
        return ERR_NOTFOUND;
    }
    TRY(dir_quota_get(&l->store, &name, &l->answer.reserved_bytes));
    l->answer.reserved = true;
    return OK;
}

static enum err hosted_list(struct read_context *rc, struct domain_listing *l)
{
    struct name_page page = {.after = l->req->after,
                             .limit = l->req->limit,
                             .n_taken = &l->answer.n_domains,
                             .visit = hosted_visit,
                             .ctx = l};
    if (l->req->tenant != 0) {
        dir_tenant_domains_key(&page.prefix, &l->store, l->req->tenant);
    } else if (l->req->pending) {
        dir_key(&page.prefix, &l->store, DIRECTORY_PENDING);
    } else {
        dir_key(&page.prefix, &l->store, DIRECTORY_DOMAINS);
    }
    return name_page_walk(rc, &page, &l->answer.next);
}

static enum err departure_visit(void *ctx, const struct departure *d)
{
    struct domain_listing *l = ctx;
    Pb__HostedDomain *m = arena_alloc(l->arena, sizeof(*m));
    TRY_ALLOC(m);
    pb__hosted_domain__init(m);
    m->name = arena_slice_str(l->arena, d->domain);
    m->tenant = d->tenant;
    m->generation = d->serial;
    TRY_ALLOC(m->name);
    l->answer.domains[l->answer.n_domains++] = m;
    return OK;
}

static enum err domains_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    const Pb__ReadDomains *req = (const Pb__ReadDomains *)request;
    struct domain_listing l = {rc->arena, method_store(rc), req, COUNTED_ROWS_MAX, PB__READ_DOMAINS_RESULT__INIT};
    (void)attach;
    l.answer.domains = arena_calloc(rc->arena, NAME_PAGE_MAX, sizeof(*l.answer.domains));
    TRY_ALLOC(l.answer.domains);
    if (req->account != 0) {
        TRY(store_optional(reservation_find(&l)));
    } else if (req->name[0] != '\0') {
        TRY(hosted_find(&l, slice_str(req->name)));
    } else if (req->departures) {
        TRY(departures_list(&l.store, departure_visit, &l));
    } else {
        TRY(hosted_list(rc, &l));
    }
    return pb_pack(&l.answer.base, meta);
}

STORAGE_METHOD(domains) = {
    .method = METHOD_DOMAINS,
    .run = domains_run,
};
