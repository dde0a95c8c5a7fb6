/* OpAliasSet: makes, replaces or removes an alias: an address of one of our domains, or "@domain" for its catch-all,
 * that stands for other addresses. With the name of an account it is that account's forward. From LEVEL_RECIPIENTS on,
 * "@domain" may have the one target "@other", which makes it an alias domain. ERR_NOTFOUND (domain; or alias, to
 * remove), ERR_EXISTS (an account has the name, below LEVEL_QUEUE), ERR_STALE (compare, origin), ERR_INVAL,
 * ERR_LIMIT, ERR_QUOTA. */
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/alias_origin.h"
#include "storage/directory/personal_forward.h"
#include "storage/directory/alias_parts.h"
#include "storage/directory/alias_rows.h"

struct alias_set_plan {
    struct dir_name name;
    const Pb__AliasSplice *splice; /* NULL: the request has all targets */
    struct dir_targets old;
    struct dir_targets targets;
    struct dir_ledger ledger;
    Pb__AliasOrigin origin;
};

static bool is_whole_domain(const char *address)
{
    return strrchr(address, '@') == address;
}

static enum err check_target_syntax(const struct dir_targets *targets, bool alias_domain)
{
    for (size_t i = 0; i < targets->n; i++) {
        struct slice t = targets->list[i];
        size_t at = slice_find(t, '@');
        if (t.n > DIR_ADDRESS_BYTES_MAX || (at == 0 && !alias_domain) || at + 1 >= t.n || slice_find(t, ' ') < t.n) {
            return ERR_INVAL;
        }
    }
    return OK;
}

static enum err check_targets(struct op_context *ox, const Pb__OpAliasSet *req, struct alias_set_plan *p)
{
    bool alias_domain = ox->head.level >= LEVEL_RECIPIENTS && req->n_targets == 1 && is_whole_domain(req->address) &&
                        is_whole_domain(req->targets[0]);
    if (p->splice == NULL && req->n_targets > DIR_TARGETS_MAX) {
        return ERR_LIMIT;
    }
    if (p->splice == NULL && req->n_targets == 0 && !req->remove) {
        return ERR_INVAL;
    }
    p->targets.n = req->n_targets;
    TRY(op_strings(ox, req->targets, req->n_targets, &p->targets.list));
    return check_target_syntax(&p->targets, alias_domain);
}

static enum err splice_append(struct dir_targets *io, const struct dir_targets *source, size_t from, size_t to)
{
    if (to - from > DIR_LIST_MEMBERS_MAX - io->n) {
        return ERR_LIMIT;
    }
    for (size_t i = from; i < to; i++) {
        io->list[io->n++] = source->list[i];
    }
    return OK;
}

/* Replaces the request's own targets in the plan by the whole list. */
static enum err splice_assemble(struct op_context *ox, struct alias_set_plan *p)
{
    const Pb__AliasSplice *splice = p->splice;
    struct dir_targets all = {.list = arena_calloc(ox->arena, DIR_LIST_MEMBERS_MAX, sizeof(*all.list))};
    TRY_ALLOC(all.list);
    if ((uint64_t)splice->keep_first + splice->keep_last > p->old.n || splice->n_parts > DIR_ALIAS_PARTS_MAX) {
        return ERR_INVAL;
    }
    TRY(splice_append(&all, &p->old, 0, splice->keep_first));
    for (size_t i = 0; i < splice->n_parts; i++) {
        struct dir_targets part;
        const enum err e = dir_alias_part_get(&ox->store, splice->parts[i], ox->arena, &part);
        TRY(e == ERR_NOTFOUND ? ERR_STALE : e);
        TRY(splice_append(&all, &part, 0, part.n));
    }
    TRY(splice_append(&all, &p->targets, 0, p->targets.n));
    TRY(splice_append(&all, &p->old, p->old.n - splice->keep_last, p->old.n));
    TRY(check_target_syntax(&all, all.n == 1 && p->targets.n == 1)); /* check_targets has accepted a lone target */
    p->targets = all;
    return OK;
}

static enum err check_splice(struct op_context *ox, const Pb__OpAliasSet *req, struct alias_set_plan *p)
{
    struct dir_account user;
    if (req->compare && p->splice->digest != dir_targets_digest(&p->old)) {
        return ERR_STALE;
    }
    TRY(splice_assemble(ox, p));
    if (p->targets.n == 0 && !req->remove) {
        return ERR_INVAL;
    }
    const enum err e = dir_account_get(&ox->store, &p->name, &user);
    if (e == OK && p->targets.n > DIR_TARGETS_MAX) {
        return ERR_LIMIT;
    }
    return store_optional(e);
}

static enum err check_name(struct op_context *ox, const Pb__OpAliasSet *req, struct alias_set_plan *p)
{
    bool exists = false;
    struct dir_account taken;
    TRY(dir_name_parse_alias(ox->arena, slice_str(req->address), &p->name));
    TRY(dir_domain_exists(&ox->store, p->name.domain, &exists));
    if (!exists) {
        return ERR_NOTFOUND;
    }
    TRY(store_optional(dir_alias_get(&ox->store, &p->name, ox->arena, &p->old)));
    if (req->remove) {
        return p->old.n > 0 ? OK : ERR_NOTFOUND;
    }
    if (ox->head.level >= LEVEL_QUEUE) {
        return OK;
    }
    enum err e = dir_account_get(&ox->store, &p->name, &taken);
    if (e == OK) {
        return ERR_EXISTS;
    }
    return store_optional(e);
}

/* A user who is being removed must not leave an alias of that name behind. */
static enum err check_forwarder(struct op_context *ox, const Pb__OpAliasSet *req, const struct dir_name *name)
{
    struct dir_account owner;
    if (req->forwarder == 0 || ox->head.level < LEVEL_OWN_FORWARD) {
        return OK;
    }
    TRY(dir_account_get(&ox->store, name, &owner));
    if (owner.account.v != req->forwarder) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err check_expected(const Pb__OpAliasSet *req, struct dir_targets old)
{
    if (old.n != req->n_expected) {
        return ERR_STALE;
    }
    for (size_t i = 0; i < old.n; i++) {
        if (!slice_eq_str(old.list[i], req->expected[i])) {
            return ERR_STALE;
        }
    }
    return OK;
}

static enum err check_origin(struct op_context *ox, const Pb__OpAliasSet *req, struct alias_set_plan *p)
{
    Pb__AliasOrigin stored;
    p->origin = PB__ALIAS_ORIGIN__ORIGIN_OTHER;
    if (ox->head.level < LEVEL_PRUNE) {
        return OK;
    }
    if (!dir_alias_origin_valid(req->origin)) {
        return ERR_INVAL;
    }
    TRY(dir_alias_origin_get(&ox->store, &p->name, &stored));
    if (req->remove && req->origin != PB__ALIAS_ORIGIN__ORIGIN_OTHER && req->origin != stored) {
        return ERR_STALE;
    }
    p->origin = req->keeps_origin ? stored : req->origin;
    return OK;
}

/* A user's forward does not count as an alias. */
static enum err alias_set_count(struct op_context *ox, const Pb__OpAliasSet *req, struct alias_set_plan *p)
{
    struct dir_account user;
    bool taken;
    p->ledger = dir_op_ledger(ox);
    p->ledger.waived = (unsigned)(req->replaces != 0) << DIR_ALIASES;
    enum err e = dir_account_get(&ox->store, &p->name, &user);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (req->remove) {
        return dir_ledger_sub(&p->ledger, p->name.domain, dir_usage_of_alias());
    }
    TRY(dir_name_taken(&ox->store, &p->name, &taken));
    if (!taken) {
        TRY(dir_ledger_add(&p->ledger, p->name.domain, dir_usage_of_alias()));
    }
    return dir_ledger_check(&p->ledger);
}

static enum err alias_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAliasSet *req = request;
    struct alias_set_plan *p = plan;
    p->splice = ox->head.level >= LEVEL_LARGE_LISTS ? req->splice : NULL;
    TRY(check_targets(ox, req, p));
    TRY(check_name(ox, req, p));
    TRY(check_forwarder(ox, req, &p->name));
    if (p->splice != NULL) {
        TRY(check_splice(ox, req, p));
    } else if (req->compare && ox->head.level >= LEVEL_ACCOUNTS) {
        TRY(check_expected(req, p->old));
    }
    TRY(check_origin(ox, req, p));
    return alias_set_count(ox, req, p);
}

static enum err alias_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAliasSet *req = request;
    const struct alias_set_plan *p = plan;
    (void)result;
    ox->changed = true;
    TRY(dir_ledger_store(&p->ledger));
    if (p->splice != NULL) {
        TRY(dir_alias_parts_del(&ox->store, p->splice->parts, p->splice->n_parts));
    }
    if (req->remove) {
        TRY(dir_alias_del(&ox->store, &p->name));
        return dir_personal_forward_update(&ox->store, &p->name);
    }
    TRY(dir_alias_replace(&ox->store, &p->name, &p->old, &p->targets));
    TRY(dir_personal_forward_update(&ox->store, &p->name));
    return dir_alias_origin_put(&ox->store, &p->name, p->origin);
}

STORAGE_OP(alias_set) = {
    .method = METHOD_ALIAS_SET,
    .grows = true,
    .level = LEVEL_LARGE_LISTS,
    .level_field = 20, /* splice */
    .plan_bytes = sizeof(struct alias_set_plan),
    .prepare = alias_set_prepare,
    .commit = alias_set_commit,
};
