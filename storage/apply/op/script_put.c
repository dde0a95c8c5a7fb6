/* OpScriptPut: a piece of a Sieve script. ERR_INVAL, ERR_NOTFOUND (account), ERR_LIMIT, ERR_QUOTA, ERR_STALE,
 * ERR_EXISTS (`compare`).
 *
 * The quotas are checked at each piece, since other scripts may have come meanwhile. Drafts do not count. One whose
 * writer has gone away stays until a later put finds it too old, or needs its place. */
#include "proto/base/minmax.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/script.h"

#define DRAFT_KEEP_MS (10 * 60 * 1000)
#define FIELD_COMPARE 8

struct script_put_plan {
    bool compares;
    struct op_account *account;
    struct scripts all;
    struct script script;
    uint64_t replaced; /* the version of the script that has this name now; 0: there is none */
    uint64_t evicted;  /* a draft that makes room; 0: none has to */
};

static enum err check_script_quotas(struct script_put_plan *p)
{
    uint32_t count = 1;
    uint64_t text_bytes = p->script.text_bytes;
    uint64_t program_bytes = p->script.program_bytes;
    for (size_t i = 0; i < p->all.n; i++) {
        const struct script *other = &p->all.list[i];
        if (!script_is_draft(other) && other->version != p->replaced) {
            count++;
            text_bytes += other->text_bytes;
            program_bytes += other->program_bytes;
        }
    }
    if (count > SCRIPTS_MAX) {
        return ERR_LIMIT;
    }
    if (text_bytes > SCRIPTS_TEXT_BYTES_MAX || program_bytes > SCRIPTS_PROGRAM_BYTES_MAX) {
        return ERR_QUOTA;
    }
    return OK;
}

/* The oldest draft, if there is no room for another one. */
static uint64_t draft_to_evict(const struct scripts *all)
{
    struct script oldest = {.begun_ms = UINT64_MAX};
    size_t drafts = 0;
    for (size_t i = 0; i < all->n; i++) {
        const struct script *s = &all->list[i];
        drafts += script_is_draft(s);
        if (script_is_draft(s) && s->begun_ms <= oldest.begun_ms) {
            oldest = *s;
        }
    }
    if (drafts < SCRIPT_DRAFTS_MAX) {
        return 0;
    }
    return oldest.version;
}

static const struct script *script_of_version(const struct scripts *all, uint64_t version)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->list[i].version == version) {
            return &all->list[i];
        }
    }
    return NULL;
}

static enum err draft_begin(struct op_context *ox, const Pb__OpScriptPut *req, struct script_put_plan *p)
{
    TRY(script_name_check(req->name));
    if (req->text_bytes > SCRIPT_TEXT_BYTES_MAX || req->program_bytes > SCRIPT_PROGRAM_BYTES_MAX) {
        return ERR_QUOTA;
    }
    p->script = (struct script){.begun_ms = ox->head.entry_ms,
                                .program_bytes = req->program_bytes,
                                .text_bytes = req->text_bytes,
                                .name = req->name};
    while (p->script.version == 0 || script_of_version(&p->all, p->script.version) != NULL) {
        struct u128 id = op_new_id(ox);
        p->script.version = get_le64(id.b);
    }
    if (req->piece.len < script_bytes(&p->script)) {
        p->evicted = draft_to_evict(&p->all);
    }
    return OK;
}

static enum err draft_resume(const Pb__OpScriptPut *req, struct script_put_plan *p)
{
    const struct script *draft = script_of_version(&p->all, req->version);
    if (draft == NULL || !script_is_draft(draft)) {
        return ERR_STALE;
    }
    p->script = *draft;
    return OK;
}

static enum err script_put_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpScriptPut *req = request;
    struct script_put_plan *p = plan;
    const struct script *same_name;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(scripts_load(&ox->store, p->account->id, ox->arena, &p->all));
    if (req->version == 0) {
        TRY(draft_begin(ox, req, p));
    } else {
        TRY(draft_resume(req, p));
    }
    if (req->offset != p->script.filled_bytes) {
        return ERR_STALE;
    }
    if (req->piece.len != u32_min(script_bytes(&p->script) - req->offset, SCRIPT_PIECE_BYTES)) {
        return ERR_INVAL;
    }
    if (scripts_find(&p->all, p->script.name, &same_name) == OK) {
        p->replaced = same_name->version;
    }
    p->compares = req->compare != NULL && ox->head.level >= LEVEL_SCRIPT_COMPARE;
    if (p->compares && (req->compare->replaced != p->replaced || req->compare->active != p->all.active)) {
        return ERR_EXISTS;
    }
    return check_script_quotas(p);
}

static enum err drafts_drop(struct op_context *ox, const struct script_put_plan *p)
{
    for (size_t i = 0; i < p->all.n; i++) {
        const struct script *s = &p->all.list[i];
        bool old = script_is_draft(s) && u64_minus(ox->head.entry_ms, s->begun_ms) > DRAFT_KEEP_MS;
        if (s->version != p->script.version && (old || s->version == p->evicted)) {
            TRY(script_del(&ox->store, p->account->id, s->version));
        }
    }
    return OK;
}

static enum err same_name_replace(struct op_context *ox, const struct script_put_plan *p)
{
    if (p->replaced == p->all.active) {
        TRY(script_active_put(&ox->store, p->account->id, p->script.version));
    }
    return script_del(&ox->store, p->account->id, p->replaced);
}

static enum err script_put_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpScriptPut *req = request;
    struct script_put_plan *p = plan;
    Pb__OpScriptPutResult answer = PB__OP_SCRIPT_PUT_RESULT__INIT;
    ox->changed = true;
    TRY(drafts_drop(ox, p));
    TRY(script_append(&ox->store, p->account->id, &p->script, pb_slice(req->piece)));
    if (!script_is_draft(&p->script) && p->replaced != 0) {
        TRY(same_name_replace(ox, p));
    }
    if (!script_is_draft(&p->script) && p->compares && req->compare->activate) {
        TRY(script_active_put(&ox->store, p->account->id, p->script.version));
    }
    answer.version = p->script.version;
    return pb_pack(&answer.base, result);
}

static uint8_t script_put_level(struct slice request)
{
    return op_highest_field(request) >= FIELD_COMPARE ? LEVEL_SCRIPT_COMPARE : LEVEL_SIEVE;
}

STORAGE_OP(script_put) = {
    .method = METHOD_SCRIPT_PUT,
    .grows = true,
    .level_of = script_put_level,
    .plan_bytes = sizeof(struct script_put_plan),
    .prepare = script_put_prepare,
    .commit = script_put_commit,
};
