/* ReadResolve: the accounts and remote addresses that an address delivers to.
 *
 * Only the confirmed leader gives an answer that rests on the absence of a name: a refusal is permanent, and a
 * catch-all, a relayed domain or a user with a shorter name would get the mail of somebody who has just been added. So
 * it is with a pending domain, which may just have yielded. */
#include "proto/base/plant.h"
#include "storage/directory/login_names.h"
#include "storage/directory/pending.h"
#include "storage/directory/resolve.h"
#include "storage/method/node_info.h"
#include "storage/method/read.h"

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
    if (out->account != 0) {
        out->name = name;
        out->has_senders = t->has_senders;
        out->has_sieve = t->has_sieve;
        out->has_vacation = t->has_vacation;
        out->has_login_url = t->has_login_url;
        out->suspended = t->suspended;
        out->tenant = t->tenant;
        out->other_owner = t->other_owner;
    } else {
        out->relayed = t->relayed;
        out->remote_address = name;
        out->forwarder = t->forwarder.account.v;
        out->shard = t->forwarder.shard.v;
    }
    return OK;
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

static enum err fill_answer(struct arena *a, const struct dir_resolved *found, Pb__ReadResolveResult *out)
{
    TRY(fill_targets(a, found->targets, found->n, &out->targets));
    TRY(copy_texts(a, found->aliases, found->n_aliases, &out->aliases));
    TRY(copy_texts(a, found->nobody, found->n_nobody, &out->nobody));
    out->domain = arena_slice_str(a, found->domain);
    out->other_domain = arena_slice_str(a, found->other_domain);
    if (out->domain == NULL || out->other_domain == NULL) {
        return ERR_NOMEM;
    }
    out->n_aliases = found->n_aliases;
    out->n_nobody = found->n_nobody;
    out->n_targets = found->n;
    out->kind = kind_of(found->kind);
    out->no_domains = found->no_domains;
    out->name_bytes = (uint32_t)found->name_bytes;
    return OK;
}

static enum err fill_owner(struct arena *a, const struct dir_resolved *found, Pb__ReadResolveResult *out)
{
    const struct dir_proof *proof = &found->row.proof;
    out->tenant = found->row.tenant;
    out->pending = dir_state_is_unproven(proof->state);
    out->yielding = proof->state == PB__DOMAIN_STATE__DOMAIN_YIELDING;
    out->yielded_ms = proof->yielded_ms;
    if (proof->aside != 0) {
        out->aside = dir_aside_name(a, found->domain, proof->aside);
    }
    return out->aside == NULL ? ERR_NOMEM : OK;
}

static bool is_self_started(const struct read_context *rc)
{
    struct node_facts facts = {.self_started = false};
    if (rc->node != NULL) {
        rc->node->facts(rc->node->ctx, &facts);
    }
    return facts.self_started;
}

static enum err absence_check(const struct read_context *rc, const struct dir_resolved *found)
{
    const bool unsure = found->missed || found->kind != DIR_LOCAL || dir_state_is_unproven(found->row.proof.state);
    if (rc->unconfirmed && unsure && !planted(PLANT_STALE_ABSENCE)) {
        return ERR_STALE;
    }
    return OK;
}

/* A login name that nobody has stands for the empty address, which is not ours. */
static enum err address_asked(struct read_context *rc, const Pb__ReadResolve *req, struct slice *out)
{
    struct store s = method_store(rc);
    if (!req->login_name) {
        *out = slice_str(req->address);
        return OK;
    }
    *out = slice_str("");
    return store_optional(dir_login_name_get(&s, slice_str(req->address), out));
}

static enum err resolve_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    const Pb__ReadResolve *req = (const Pb__ReadResolve *)request;
    struct store s = method_store(rc);
    struct dir_resolved *found = arena_alloc(rc->arena, sizeof(*found));
    Pb__ReadResolveResult answer = PB__READ_RESOLVE_RESULT__INIT;
    Pb__ReadResolveResult forwarded = PB__READ_RESOLVE_RESULT__INIT;
    struct slice address;
    (void)attach;
    TRY_ALLOC(found);
    TRY(address_asked(rc, req, &address));
    TRY(dir_resolve(&s, rc->arena, address, found));
    TRY(absence_check(rc, found));
    TRY(fill_answer(rc->arena, found, &answer));
    TRY(fill_owner(rc->arena, found, &answer));
    answer.refusals_wait = answer.no_domains && is_self_started(rc);
    if (found->forwards) {
        TRY(dir_resolve_forwarded(&s, rc->arena, address, found));
        TRY(absence_check(rc, found));
        TRY(fill_answer(rc->arena, found, &forwarded));
        TRY(fill_targets(rc->arena, found->answering, found->n_answering, &forwarded.answering));
        forwarded.n_answering = found->n_answering;
        answer.forwarded = &forwarded;
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(resolve) = {
    .method = METHOD_RESOLVE,
    .grant = {.mx = true, .relay = true},
    .by_replica = true,
    .run = resolve_run,
};
