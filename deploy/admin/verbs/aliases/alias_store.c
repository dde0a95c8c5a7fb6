#include "deploy/admin/verbs/aliases/alias_store.h"

#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/minmax.h"
#include "storage/directory/alias_parts.h"
#include "storage/directory/alias_rows.h"

#define PART_BYTES (128 * 1024)

/* An audit line is cut at 1 KiB, so it shows a large list by its size and the targets that the other version lacks. */
static const char *difference_text(struct verb *v, const struct verb_targets *t, const struct verb_targets *other)
{
    struct verb_targets only;
    if (t->n == 0) {
        return "";
    }
    if (verb_targets_minus(v, t, other, &only) != OK) {
        return NULL;
    }
    const char *text = verb_targets_text(v, &(struct verb_targets){only.list, size_min(only.n, DIR_TARGETS_MAX)});
    return text == NULL ? NULL : arena_printf(&v->arena, "targets=%zu%s%s", t->n, only.n > 0 ? " " : "", text);
}

/* Leaves the targets at both ends out of the request if the alias has them already. */
static void splice_trim(const struct verb_targets *old, Pb__OpAliasSet *io)
{
    Pb__AliasSplice *splice = io->splice;
    for (size_t i = 0; i < old->n; i++) {
        splice->digest = dir_targets_digest_add(splice->digest, slice_str(old->list[i]));
    }
    while (io->n_targets > 0 && splice->keep_first < old->n &&
           strcmp(io->targets[0], old->list[splice->keep_first]) == 0) {
        splice->keep_first++;
        io->targets++;
        io->n_targets--;
    }
    while (io->n_targets > 0 && splice->keep_first + splice->keep_last < old->n &&
           strcmp(io->targets[io->n_targets - 1], old->list[old->n - 1 - splice->keep_last]) == 0) {
        splice->keep_last++;
        io->n_targets--;
    }
}

/* Moves targets from the request into staged parts until the remaining ones fit. */
static enum err parts_stage(struct verb *v, Pb__OpAliasSet *io)
{
    while (io->splice->n_parts < DIR_ALIAS_PARTS_MAX) {
        Pb__OpAliasStage op = PB__OP_ALIAS_STAGE__INIT;
        const Pb__OpAliasStageResult *reply = NULL;
        op.targets = io->targets;
        for (size_t bytes = 0; op.n_targets < io->n_targets && bytes < PART_BYTES; op.n_targets++) {
            bytes += strlen(op.targets[op.n_targets]) + 4;
        }
        if (op.n_targets == io->n_targets) {
            return OK;
        }
        TRY(verb_exchange(v, &(struct verb_exchange){.call = rpc_alias_stage(&op, &reply)}));
        io->splice->parts[io->splice->n_parts++] = reply->part;
        io->targets += op.n_targets;
        io->n_targets -= op.n_targets;
    }
    return ERR_INVAL; /* Valid addresses fill fewer parts. */
}

/* If this fails too, the parts expire. */
static void parts_discard(struct verb *v, const Pb__AliasSplice *splice)
{
    Pb__OpAliasStage op = PB__OP_ALIAS_STAGE__INIT;
    op.discard = splice->parts;
    op.n_discard = splice->n_parts;
    if (verb_exchange(v, &(struct verb_exchange){.call = rpc_alias_stage(&op, NULL), .once = true}) != OK) {
        v->unanswered = false; /* The write whose failure is reported did get an answer. */
    }
}

static enum err splice_send(struct verb *v, Pb__OpAliasSet op, const struct verb_targets *old,
                            const struct verb_targets *made)
{
    TRY(verb_require(v, FEATURE_LARGE_LISTS));
    if (old != NULL && op.compare) {
        splice_trim(old, &op);
    }
    TRY(parts_stage(v, &op));
    if (old != NULL) {
        verb_audit(v, op.address, difference_text(v, old, made), difference_text(v, made, old));
    }
    return verb_exchange(v, &(struct verb_exchange){.call = rpc_alias_set(&op)});
}

static enum err large_list_store(struct verb *v, Pb__OpAliasSet op, const struct verb_targets *old,
                                 const struct verb_targets *made)
{
    Pb__AliasSplice splice = PB__ALIAS_SPLICE__INIT;
    uint64_t parts[DIR_ALIAS_PARTS_MAX];
    if (made->n > DIR_LIST_MEMBERS_MAX) {
        return ERR_LIMIT;
    }
    splice.parts = parts;
    op.splice = &splice;
    const enum err e = splice_send(v, op, old, made);
    if (e != OK && splice.n_parts > 0 && !v->unanswered) {
        parts_discard(v, &splice);
    }
    return e;
}

enum err verb_alias_store(struct verb *v, Pb__OpAliasSet op, const struct verb_targets *old,
                          const struct verb_targets *made)
{
    op.targets = made->list;
    op.n_targets = made->n;
    op.remove = made->n == 0;
    if (made->n > DIR_TARGETS_MAX || (old != NULL && old->n > DIR_TARGETS_MAX)) {
        return large_list_store(v, op, old, made);
    }
    if (old != NULL) {
        op.expected = old->list;
        op.n_expected = op.compare ? old->n : 0;
        verb_audit(v, op.address, verb_targets_text(v, old), verb_targets_text(v, made));
    }
    return verb_exchange(v, &(struct verb_exchange){.call = rpc_alias_set(&op)});
}
