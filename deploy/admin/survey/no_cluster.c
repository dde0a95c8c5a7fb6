#include "deploy/admin/survey/no_cluster.h"

#include "deploy/admin/survey/survey.h"
#include "deploy/config/connections/cluster_tls.h"
#include "proto/base/explain.h"

static enum err answers_check(struct survey *s, const struct config *c, struct buf *why)
{
    static const bool never = false;
    struct join_survey result = {.disk = JOIN_DISK_EMPTY};
    /* The own address may be a seed, and that of a node with another data directory. */
    const struct survey_request request = {
        .pods = true, .own = c->storage_listen[0] != '\0', .by_ctl = true, .stopped = &never};
    survey_take(s, &request, &result);
    for (size_t i = 0; i < result.n; i++) {
        const struct join_answer *a = &result.answers[i];
        char hex[33];
        if (a->listed && (a->state == JOIN_MEMBER || a->state == JOIN_FOREIGN)) {
            u128_hex(&a->cluster, hex);
            return EXPLAIN(why, ERR_EXISTS,
                           "%s is node %llu of cluster %s already, and continuing would create a second cluster",
                           survey_url(s, i), (unsigned long long)a->node.v, hex);
        }
    }
    return OK;
}

static enum err seeds_check(const struct config *c, const struct rpc_tls *tls, struct buf *why)
{
    struct survey *s;
    TRY(survey_open(c, tls, &s, why));
    enum err e = answers_check(s, c, why);
    survey_close(s);
    return e;
}

enum err no_cluster_check(const struct config *c, struct buf *why)
{
    struct rpc_tls *tls;
    if (c->cluster_seeds[0] == '\0' && c->cluster_statefulset[0] == '\0') {
        return OK;
    }
    TRY(cluster_tls_open(c, CLUSTER_SIDE_FRONTEND, &tls, why));
    enum err e = seeds_check(c, tls, why);
    rpc_tls_close(tls);
    return e;
}
