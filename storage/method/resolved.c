#include "storage/method/resolved.h"

#include "proto/base/minmax.h"

static Pb__ReadResolveResult__Kind kind_of(enum dir_kind k)
{
    switch (k) {
    case DIR_NOT_LOCAL:
        return PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL;
    case DIR_NO_SUCH_USER:
        return PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER;
    case DIR_LOCAL:
        return PB__READ_RESOLVE_RESULT__KIND__LOCAL;
    }
    UNREACHABLE();
}

static enum err fill_via(struct arena *a, const struct dir_via *first, Pb__ResolvedTarget *out)
{
    size_t n = 0;
    for (const struct dir_via *v = first; v != NULL; v = v->next) {
        n++;
    }
    if (n == 0) {
        return OK;
    }
    out->via = arena_calloc(a, n, sizeof(*out->via));
    TRY_ALLOC(out->via);
    for (const struct dir_via *v = first; v != NULL; v = v->next) {
        out->via[out->n_via++] = v->forwarder;
    }
    return OK;
}

static enum err fill_target(struct arena *a, const struct dir_target *t, Pb__ResolvedTarget *out)
{
    char *name = arena_slice_str(a, t->name);
    char *detail = arena_slice_str(a, slice_sub(t->detail, 1, t->detail.n));
    char *alias = arena_slice_str(a, t->alias);
    if (name == NULL || detail == NULL || alias == NULL) {
        return ERR_NOMEM;
    }
    pb__resolved_target__init(out);
    out->account = t->account.account.v;
    out->shard = t->account.shard.v;
    out->detail = detail;
    out->delimiter = t->detail.n > 0 ? t->detail.p[0] : 0;
    out->alias = alias;
    out->privacy = t->privacy;
    if (out->account != 0) {
        out->name = name;
        out->has_senders = t->has_senders;
        out->has_sieve = t->has_sieve;
        out->has_vacation = t->has_vacation;
        out->has_login_url = t->has_login_url;
        out->denied_protocols = t->denied_protocols;
        out->has_networks = t->has_networks;
        out->has_journal = t->has_journal;
        out->domain_has_journal = t->domain_has_journal;
        out->suspended = t->suspended;
        out->tenant = t->tenant;
        out->other_owner = t->other_owner;
    } else {
        out->relayed = t->relayed;
        out->remote_address = name;
        out->forwarder = t->forwarder.account.v;
        out->shard = t->forwarder.shard.v;
    }
    return fill_via(a, t->via, out);
}

static enum err copy_texts(struct arena *a, const struct slice *list, size_t n, char ***out)
{
    char **all = arena_calloc(a, n + 1, sizeof(*all));
    TRY_ALLOC(all);
    for (size_t i = 0; i < n; i++) {
        all[i] = arena_slice_str(a, list[i]);
        TRY_ALLOC(all[i]);
    }
    *out = all;
    return OK;
}

static enum err fill_targets(struct arena *a, const struct dir_target *list, size_t n, Pb__ResolvedTarget ***out)
{
    Pb__ResolvedTarget *targets = arena_calloc(a, n + 1, sizeof(*targets));
    Pb__ResolvedTarget **all = arena_calloc(a, n + 1, sizeof(*all));
    if (targets == NULL || all == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        TRY(fill_target(a, &list[i], &targets[i]));
        all[i] = &targets[i];
    }
    *out = all;
    return OK;
}

enum err resolved_fill(struct arena *a, const struct dir_resolved *found, Pb__ReadResolveResult *out)
{
    TRY(fill_targets(a, found->targets, found->n, &out->targets));
    TRY(fill_targets(a, found->forwarders, found->n_forwarders, &out->forwarders));
    TRY(fill_targets(a, found->answering, found->n_answering, &out->answering));
    TRY(copy_texts(a, found->aliases, found->n_aliases, &out->aliases));
    TRY(copy_texts(a, found->nobody, found->n_nobody, &out->nobody));
    TRY(copy_texts(a, found->journal_addresses, found->n_journal_addresses, &out->journal_addresses));
    out->n_journal_addresses = found->n_journal_addresses;
    out->domain = arena_slice_str(a, found->domain);
    out->other_domain = arena_slice_str(a, found->other_domain);
    if (out->domain == NULL || out->other_domain == NULL) {
        return ERR_NOMEM;
    }
    out->n_aliases = found->n_aliases;
    out->n_nobody = found->n_nobody;
    out->n_targets = found->n;
    out->n_forwarders = found->n_forwarders;
    out->n_answering = found->n_answering;
    out->list = found->list;
    out->personal = found->personal;
    out->has_journal = found->has_journal;
    out->kind = kind_of(found->kind);
    out->no_domains = found->no_domains;
    out->name_bytes = (uint32_t)found->name_bytes;
    return OK;
}

void resolved_drop_targets(Pb__ReadResolveResult *io)
{
    io->n_targets = io->n_nobody = io->n_forwarders = io->n_answering = io->n_journal_addresses = 0;
    io->n_aliases = size_min(io->n_aliases, 1);
    io->forwarded = NULL;
    io->list = io->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL;
}
