#include "deploy/admin/verbs/aliases/list_limit.h"

#include "deploy/admin/verbs/aliases/list_graph.h"
#include "deploy/admin/verbs/aliases/members.h"
#include "proto/base/scope.h"
#include "storage/directory/directory.h"

/* The resolver must be able to follow so many aliases in addition to the members. */
#define LIST_ALIASES_MAX (2 * DIR_LIST_MEMBERS_MAX)
#define ESTIMATE_DEPTH_MAX 64

static bool size_is_allowed(struct list_size size)
{
    return size.members <= DIR_LIST_MEMBERS_MAX && size.aliases <= (size_t)LIST_ALIASES_MAX;
}

/* Counts the distinct addresses of a list, and links them by `walk_next`. */
static struct list_size list_walk(struct list_graph *g, struct list_node *list)
{
    struct list_size size = {0};
    struct list_node *last = list;
    list->walk = ++g->walks;
    list->walk_next = NULL;
    for (const struct list_node *node = list; node != NULL; node = node->walk_next) {
        size.members += node->n_targets == 0;
        size.aliases += node->n_targets > 0;
        for (size_t i = 0; i < node->n_targets; i++) {
            struct list_node *target = node->targets[i];
            if (target->walk != g->walks) {
                target->walk = g->walks;
                target->walk_next = NULL;
                last->walk_next = target;
                last = target;
            }
        }
    }
    return size;
}

/* Returns a size that is allowed exactly if the list's real size is. Adding up the targets' sizes settles most lists,
 * so many aliases of one large list do not each cost a walk through it. */
static struct list_size list_estimate(struct list_graph *g, struct list_node *list, unsigned depth)
{
    struct list_size sum = {.members = list->n_targets == 0, .aliases = list->n_targets > 0};
    if (list->size.aliases > 0) {
        return list->size;
    }
    const bool descends = !list->entered && depth < ESTIMATE_DEPTH_MAX;
    list->entered = list->n_targets > 0;
    for (size_t i = 0; descends && i < list->n_targets && size_is_allowed(sum); i++) {
        const struct list_size inner = list_estimate(g, list->targets[i], depth + 1);
        if (!size_is_allowed(inner)) {
            list->size = inner;
            return inner;
        }
        sum.members += inner.members;
        sum.aliases += inner.aliases;
    }
    list->size = descends && size_is_allowed(sum) ? sum : list_walk(g, list);
    return list->size;
}

/* NULL without memory. */
static const struct phrase *excess_describe(struct verb *v, const struct list_node *list)
{
    const char *name = "a list in another of the tenant's domains";
    if (list->change != NULL && list->change->grows && list->size.members > DIR_LIST_MEMBERS_MAX) {
        return phrase_new(&v->arena,
                          CODED("alias.members_own most",
                                "the list would have more than %d members, including the members of its nested lists"),
                          DIR_LIST_MEMBERS_MAX);
    }
    if (list->change != NULL || verb_member_is_visible(v, list->address, list->stored)) {
        name = verb_safe(&v->arena, list->address);
    }
    if (list->size.members > DIR_LIST_MEMBERS_MAX) {
        return phrase_new(&v->arena,
                          CODED("alias.members address most",
                                "%s would have more than %d members, including the members of its nested lists"),
                          name, DIR_LIST_MEMBERS_MAX);
    }
    return phrase_new(&v->arena,
                      CODED("alias.depth address most", "mail for %s would pass through more than %d aliases"), name,
                      LIST_ALIASES_MAX);
}

/* Refuses the list's own change, or else those of its inner lists. */
static enum err excess_refuse(struct verb *v, struct list_graph *g, struct list_node *list)
{
    const struct phrase *text = excess_describe(v, list);

    if (list->change != NULL && list->change->grows) {
        list->change->refusal = text;
        return OK;
    }
    list_walk(g, list);
    for (const struct list_node *node = list; node != NULL; node = node->walk_next) {
        struct verb_list_change *change = node->change;
        if (change != NULL && change->grows && change->refusal == NULL && list_nodes_share_customer(node, list)) {
            change->refusal = text;
        }
    }
    return OK;
}

static enum err flat_size_check(struct verb *v, bool has_large_lists, struct verb_list_change *io)
{
    const size_t max = has_large_lists && !io->is_forward ? DIR_LIST_MEMBERS_MAX : DIR_TARGETS_MAX;
    if (io->targets.n <= max) {
        return OK;
    }
    if (io->is_forward) {
        io->refusal =
            phrase_new(&v->arena, CODED("forward.targets most", "a forward can have at most %zu targets"), max);
    } else if (has_large_lists) {
        io->refusal = phrase_new(&v->arena, CODED("alias.targets most", "an alias can have at most %zu targets"), max);
    } else {
        io->refusal =
            phrase_new(&v->arena,
                       CODED("alias.targets_until_upgrade most",
                             "an alias can have at most %zu targets until all storage nodes have been upgraded"),
                       max);
    }

    return OK;
}

enum err verb_list_limits_check(struct verb *v, struct verb_list_change *changes, size_t n)
{
    const enum err e = n == 0 ? ERR_UNSUPPORTED : verb_require(v, FEATURE_LARGE_LISTS);
    for (size_t i = 0; i < n; i++) {
        TRY(flat_size_check(v, e == OK, &changes[i]));
    }
    if (e != OK) {
        return e == ERR_UNSUPPORTED ? OK : e;
    }
    SCOPED(list_graph_fini) struct list_graph g = {.walks = 0};
    TRY(list_graph_load(v, &g, changes, n));
    for (size_t i = 0; list_node_at(&g.affected, i) != NULL; i++) {
        struct list_node *list = list_node_at(&g.affected, i);
        if (!size_is_allowed(list_estimate(&g, list, 0))) {
            TRY(excess_refuse(v, &g, list));
        }
    }
    return OK;
}
