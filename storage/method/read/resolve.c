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
#include "storage/method/resolved.h"

static enum err fill_owner(struct arena *a, const struct dir_resolved *found, Pb__ReadResolveResult *out)
{
    const struct dir_proof *proof = &found->row.proof;
    out->tenant = found->row.tenant;
    out->follows_mx = dir_domain_follows_mx(&found->row);
    out->pending = dir_state_is_unproven(proof->state) || out->follows_mx;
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

/* Long addresses can exceed a reply although their number is within the resolver's limit. */
static void fit_into_reply(Pb__ReadResolveResult *io)
{
    if (io->forwarded != NULL && pb__read_resolve_result__get_packed_size(io) > REPLY_BYTES_MAX) {
        resolved_drop_targets(io->forwarded);
    }
    if (io->n_aliases > 0 && pb__read_resolve_result__get_packed_size(io) > REPLY_BYTES_MAX) {
        resolved_drop_targets(io);
    }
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
    TRY(resolved_fill(rc->arena, found, &answer));
    TRY(fill_owner(rc->arena, found, &answer));
    answer.refusals_wait = answer.no_domains && is_self_started(rc);
    if (found->forwards && !found->list) {
        TRY(dir_resolve_forwarded(&s, rc->arena, address, found));
        TRY(absence_check(rc, found));
        TRY(resolved_fill(rc->arena, found, &forwarded));
        answer.forwarded = &forwarded;
    }
    fit_into_reply(&answer);
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(resolve) = {
    .method = METHOD_RESOLVE,
    .by_replica = true,
    .run = resolve_run,
};
