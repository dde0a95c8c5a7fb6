/* OpDomainProve: a pending domain is proven for its owner, or begins to yield to a claimant (directory/pending.h).
 * Either may be repeated. With `routing` the operation only sets whether mail follows the domain's MX records.
 * ERR_NOTFOUND, ERR_STALE, ERR_LOCKED, ERR_NOPARENT, ERR_QUOTA, ERR_EXISTS, ERR_INVAL. */
#include "storage/apply/context/webhook_event.h"
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/domain_rename.h"
#include "storage/directory/pending.h"
#include "storage/directory/revocations.h"
#include "storage/directory/tokens.h"

#define ROUTING_FIELD 5

static const struct dir_usage one_domain = {.of[DIR_DOMAINS] = 1};

struct domain_prove_plan {
    struct slice name;
    struct dir_domain row;
    struct dir_ledger ledger;
    char *aside;
    bool adds_aside;
    bool sets_routing;
};

static enum err claimant_check(struct op_context *ox, uint64_t id)
{
    struct dir_tenant claimant = {.id = 0};
    struct dir_ledger trial = dir_op_ledger(ox);
    TRY(store_optional(dir_tenant_get(&ox->store, id, &claimant)));
    if (claimant.id == 0) {
        return ERR_NOPARENT;
    }
    TRY(dir_ledger_tenant_add(&trial, id, one_domain));
    return dir_ledger_check(&trial);
}

/* The owner's limit does not count, since the domain aside takes the place of the other. A provider may have removed it
 * since the yielding began. */
static enum err aside_plan(struct op_context *ox, struct domain_prove_plan *p)
{
    struct dir_domain there;
    p->aside = dir_aside_name(ox->arena, p->name, p->row.proof.aside);
    TRY_ALLOC(p->aside);
    enum err e = dir_domain_get(&ox->store, slice_str(p->aside), &there);
    if (e == ERR_NOTFOUND) {
        p->adds_aside = true;
        p->ledger = dir_op_ledger(ox);
        return dir_ledger_tenant_add(&p->ledger, p->row.tenant, one_domain);
    }
    TRY(e);
    if (p->row.proof.state == PB__DOMAIN_STATE__DOMAIN_PENDING || there.tenant != p->row.tenant) {
        return ERR_EXISTS;
    }
    return OK;
}

static enum err yielding_plan(struct op_context *ox, const Pb__OpDomainProve *req, struct domain_prove_plan *p)
{
    if (req->aside == 0 || req->claimant == p->row.tenant) {
        return ERR_INVAL;
    }
    if (!dir_state_is_unproven(p->row.proof.state)) {
        return ERR_STALE;
    }
    if (p->row.proof.state == PB__DOMAIN_STATE__DOMAIN_PENDING) {
        TRY(claimant_check(ox, req->claimant));
        p->row.proof.aside = req->aside;
    }
    return aside_plan(ox, p);
}

static enum err domain_prove_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDomainProve *req = request;
    struct domain_prove_plan *p = plan;
    TRY(dir_domain_parse(ox->arena, slice_str(req->name), &p->name));
    TRY(dir_domain_get(&ox->store, p->name, &p->row));
    if (p->row.generation != req->generation) {
        return ERR_STALE;
    }
    p->sets_routing = req->routing != PB__OP_DOMAIN_PROVE__ROUTING__UNCHANGED && ox->head.level >= LEVEL_MOVED_DOMAINS;
    if (p->sets_routing) {
        return OK;
    }
    if (p->row.proof.state == PB__DOMAIN_STATE__DOMAIN_ASIDE ||
        (p->row.proof.state == PB__DOMAIN_STATE__DOMAIN_YIELDING && p->row.proof.claimant != req->claimant)) {
        return ERR_LOCKED;
    }
    if (req->claimant == 0) {
        return OK;
    }
    return yielding_plan(ox, req, p);
}

static enum err aside_add(struct op_context *ox, const struct domain_prove_plan *p, uint64_t claimant,
                          uint64_t generation)
{
    struct dir_domain row = {.tenant = p->row.tenant,
                             .generation = generation,
                             .since_ms = ox->head.entry_ms,
                             .counted = p->row.counted,
                             .proof = {.state = PB__DOMAIN_STATE__DOMAIN_ASIDE, .claimant = claimant}};
    if (row.counted) {
        row.usage = one_domain;
    }
    TRY(dir_ledger_store(&p->ledger));
    TRY(webhook_event_domain(ox, slice_str(p->aside), &row));
    return dir_domain_put(&ox->store, slice_str(p->aside), &row);
}

/* The owner could keep the domain from ever being empty. So its requests that are under way end, and so do the tokens
 * for the domain and an unfinished rename. Later requests find the domain outside their scope. */
static enum err yielding_begin(struct op_context *ox, struct domain_prove_plan *p, uint64_t claimant, uint64_t serial)
{
    p->row.proof = (struct dir_proof){
        .state = PB__DOMAIN_STATE__DOMAIN_YIELDING, .claimant = claimant, .aside = p->row.proof.aside};
    TRY(revocation_put(&ox->store, p->row.tenant, (struct revocation){serial, REVOCATION_NO_END}, 0));
    TRY(dir_domain_rename_end(&ox->store, ox->arena, p->name));
    TRY(dir_tokens_del_at(&ox->store, (struct dir_token_place){PB__TOKEN_ROLE__TOKEN_DOMAIN, p->name}));
    return dir_domain_put(&ox->store, p->name, &p->row);
}

static enum err yielding_commit(struct op_context *ox, uint64_t claimant, struct domain_prove_plan *p,
                                struct buf *result)
{
    Pb__OpDomainProveResult answer = PB__OP_DOMAIN_PROVE_RESULT__INIT;
    struct dir_serials serials;
    TRY(dir_serials_get(&ox->store, &serials));
    if (p->adds_aside) {
        ox->changed = true;
        TRY(aside_add(ox, p, claimant, ++serials.last));
        TRY(dir_serials_put(&ox->store, &serials));
    }
    if (p->row.proof.state == PB__DOMAIN_STATE__DOMAIN_PENDING) {
        TRY(yielding_begin(ox, p, claimant, serials.last));
    }
    answer.aside = p->aside;
    answer.serial = serials.last;
    return pb_pack(&answer.base, result);
}

static enum err domain_prove_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDomainProve *req = request;
    struct domain_prove_plan *p = plan;
    if (p->sets_routing) {
        ox->changed = true;
        p->row.follows_mx = req->routing == PB__OP_DOMAIN_PROVE__ROUTING__BY_MX;
        return dir_domain_put(&ox->store, p->name, &p->row);
    }
    if (req->claimant != 0) {
        return yielding_commit(ox, req->claimant, p, result);
    }
    if (p->row.proof.state == PB__DOMAIN_STATE__DOMAIN_PROVEN) {
        return OK;
    }
    ox->changed = true;
    p->row.proof = (struct dir_proof){.aside = p->row.proof.aside, .yielded_ms = p->row.proof.yielded_ms};
    TRY(webhook_event_domain(ox, p->name, &p->row));
    return dir_domain_put(&ox->store, p->name, &p->row);
}

static uint8_t domain_prove_level(struct slice request)
{
    return op_highest_field(request) >= ROUTING_FIELD ? LEVEL_MOVED_DOMAINS : LEVEL_PENDING_DOMAINS;
}

STORAGE_OP(domain_prove) = {
    .method = METHOD_DOMAIN_PROVE,
    .grows = true,
    .level_of = domain_prove_level,
    .plan_bytes = sizeof(struct domain_prove_plan),
    .prepare = domain_prove_prepare,
    .commit = domain_prove_commit,
};
