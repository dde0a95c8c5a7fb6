#include "storage/node/balance/shards_at_risk.h"

#include <stdlib.h>
#include <string.h>

#include "storage/directory/nodes.h"

/* The count for zones, or for hosts. */
struct counter {
    const struct shards_at_risk_input *in;
    const char *(*name_of)(const Pb__NodeRow *row);
    struct failure_domains domains;
    struct failure_domain **of_node; /* as in->nodes; NULL: the node is down, or no member */
    uint32_t *votes;                 /* as domains.at: of the shard in hand */
};

static bool is_member(const Pb__NodeRow *row)
{
    return !row->removed && row->claim.len > 0;
}

static struct failure_domain *domain_enter(struct failure_domains *d, const char *name)
{
    for (size_t i = 0; i < d->n; i++) {
        if (strcmp(d->at[i].name, name) == 0) {
            return &d->at[i];
        }
    }
    d->at[d->n].name = name;
    return &d->at[d->n++];
}

static void nodes_assign(struct counter *c)
{
    for (size_t i = 0; i < c->in->n_nodes; i++) {
        if (is_member(c->in->nodes[i])) {
            struct failure_domain *d = domain_enter(&c->domains, c->name_of(c->in->nodes[i]));
            d->nodes++;
            c->of_node[i] = c->in->down != NULL && c->in->down[i] ? NULL : d;
        }
    }
}

static int row_compare(const void *node, const void *row)
{
    const uint64_t a = *(const uint64_t *)node;
    const uint64_t b = (*(const Pb__NodeRow *const *)row)->node;
    return (a > b) - (a < b);
}

/* NULL: the node cannot vote. */
static struct failure_domain *domain_of(const struct counter *c, uint64_t node)
{
    Pb__NodeRow *const *row = bsearch(&node, c->in->nodes, c->in->n_nodes, sizeof(Pb__NodeRow *), row_compare);
    return row == NULL ? NULL : c->of_node[row - c->in->nodes];
}

static void shards_at_risk_shard_count(struct counter *c, const struct shard_voters *s)
{
    const size_t majority = s->n / 2 + 1;
    size_t up = 0;
    for (size_t i = 0; i < s->n; i++) {
        const struct failure_domain *d = domain_of(c, s->nodes[i]);
        if (d != NULL) {
            c->votes[d - c->domains.at]++;
            up++;
        }
    }
    for (size_t i = 0; i < s->n; i++) {
        struct failure_domain *d = domain_of(c, s->nodes[i]);
        if (d != NULL) {
            uint32_t *votes = &c->votes[d - c->domains.at];
            d->shards += up >= majority && up - *votes < majority;
            *votes = 0; /* so that the domain's other voters do not count the shard again */
        }
    }
}

static bool is_redundant(const struct counter *c)
{
    size_t named = 0;
    bool replicated = false;
    for (size_t i = 0; i < c->domains.n; i++) {
        named += c->domains.at[i].name[0] != '\0';
    }
    for (size_t i = 0; i < c->in->n_shards; i++) {
        replicated = replicated || c->in->shards[i].n > 1;
    }
    return named > 1 && replicated;
}

static int domain_compare(const void *a, const void *b)
{
    const struct failure_domain *x = a;
    const struct failure_domain *y = b;
    if (x->shards != y->shards) {
        return x->shards > y->shards ? -1 : 1;
    }
    return strcmp(x->name, y->name);
}

static enum err domains_count(const struct shards_at_risk_input *in, const char *(*name_of)(const Pb__NodeRow *row),
                              struct arena *a, struct failure_domains *out)
{
    struct counter c = {.in = in, .name_of = name_of};
    c.domains.at = arena_calloc(a, in->n_nodes + 1, sizeof(*c.domains.at));
    c.of_node = arena_calloc(a, in->n_nodes + 1, sizeof(struct failure_domain *));
    c.votes = arena_calloc(a, in->n_nodes + 1, sizeof(*c.votes));
    if (c.domains.at == NULL || c.of_node == NULL || c.votes == NULL) {
        return ERR_NOMEM;
    }
    if (in->n_nodes == 0) {
        c.domains.at[c.domains.n++] = (struct failure_domain){"", 1, (uint32_t)in->n_shards};
    }
    nodes_assign(&c);
    for (size_t i = 0; i < in->n_shards && in->n_nodes > 0; i++) {
        shards_at_risk_shard_count(&c, &in->shards[i]);
    }
    c.domains.redundant = is_redundant(&c);
    qsort(c.domains.at, c.domains.n, sizeof(*c.domains.at), domain_compare);
    *out = c.domains;
    return OK;
}

enum err shards_at_risk_count(const struct shards_at_risk_input *in, struct arena *a, struct shards_at_risk *out)
{
    struct shards_at_risk r;
    TRY(domains_count(in, dir_node_zone, a, &r.zones));
    TRY(domains_count(in, dir_node_host, a, &r.hosts));
    *out = r;
    return OK;
}
