#include "deploy/program/join/reasons.h"

#include "deploy/program/service/notify.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

static const struct reason {
    bool usual; /* a start in which nothing is wrong may meet it */
    const char *text;
} reasons[JOIN_REASONS] = {
    [JOIN_REASON_UNFINISHED] = {true, "the data directory has a store but no file node.id, so a restore is unfinished; "
                                      "waiting for the restore to finish"},
    [JOIN_REASON_RESTORE] = {true, "no node belongs to a cluster; waiting for a cluster to be restored"},
    [JOIN_REASON_NOT_FIRST] =
        {true, "no reachable node belongs to a cluster; waiting for the first node to create the cluster"},
    [JOIN_REASON_NO_FIRST] = {false,
                              "no node can create a cluster, because no node is listed first in its own cluster.seeds"},
    [JOIN_REASON_TWO_FIRST] =
        {false, "another node also considers itself the first seed; set the same cluster.seeds on all nodes"},
    [JOIN_REASON_PODS_UNKNOWN] =
        {false, "cannot create a cluster while the number of pods is not known from the Kubernetes API"},
    [JOIN_REASON_SILENT] = {true, "cannot create a cluster while a seed or pod does not answer, because that node may "
                                  "already belong to a cluster"},
    [JOIN_REASON_MISNAMED] =
        {false,
         "cannot create a cluster while a node answers under another address than the one that was contacted; the DNS "
         "name is stale, or the address in cluster.seeds differs from the one in that node's configuration"},
    [JOIN_REASON_BUSY] = {true,
                          "cannot create a cluster while another node is joining a cluster or waiting for a restore"},
    [JOIN_REASON_LISTENS] = {true, "no seed or pod belongs to a cluster; this node will create a cluster unless a "
                                   "member of an existing cluster contacts it"},
    [JOIN_REASON_LEAVING] = {true, "this pod is being removed by a scale-down, so it does not join a cluster"},
    [JOIN_REASON_TWO_CLUSTERS] =
        {false,
         "the nodes hold data of different clusters; empty the data directories that belong to the wrong cluster"},
    [JOIN_REASON_NO_TABLE] = {true, "waiting for the first node to add itself to the cluster's list of nodes; the "
                                    "first node needs cluster.peer_listen"},
    [JOIN_REASON_NO_LEADER] = {false,
                               "a cluster exists, but no majority of its nodes answers; start the stopped nodes. If "
                               "their data is lost, run `pillarbox ctl cluster recover` or restore a backup"},
    [JOIN_REASON_REFUSED] = {false, "the cluster refuses this node"},
    [JOIN_REASON_HOLDER_UP] = {true, "another node has this peer address and is not down; this node will replace the "
                                     "other node only once that node is down"},
    [JOIN_REASON_HOLDER_ELSEWHERE] =
        {false, "a node that is down has this peer address, but it is not replaced: the old node's RPC address does "
                "not lead to this node yet, so the old node may still be running"},
    [JOIN_REASON_HOLDER_NEEDED] = {false, "a node that is down has this peer address, but it is not replaced, because "
                                          "a shard has no majority without that node"},
    [JOIN_REASON_FOREIGN] =
        {false,
         "the data directory belongs to a different cluster than most nodes, so this node serves nothing. The "
         "directory may hold the only copy of some mail, so check which cluster has your users before you empty it"},
    [JOIN_REASON_REMOVED_LEAVING] =
        {true,
         "this node was removed from the cluster, and its pod is being removed by a scale-down, so it does not rejoin"},
    [JOIN_REASON_REMOVED_PODS_UNKNOWN] = {false, "this node was removed from the cluster; it will rejoin once the "
                                                 "number of pods is known from the Kubernetes API"},
    [JOIN_REASON_REMOVED_NEEDED] =
        {false,
         "this node was removed from the cluster; it will rejoin once it has left the Raft group of every shard"},
};

static const char *text_of(const struct join_step *step)
{
    const enum err e = step->refusal;
    if (e == ERR_PERM) {
        return "the cluster refuses this node: cluster.certificate must be a node's certificate, not a frontend's";
    }
    if (e == ERR_UNSUPPORTED) {
        return "the cluster uses features that this program does not support; upgrade this node to the cluster's "
               "version";
    }
    if (e == ERR_LIMIT) {
        return "the cluster refuses this node, because the cluster already has the maximum number of nodes";
    }
    return reasons[step->reason].text;
}

/* What the reason is about. */
static void detail_write(const struct join_step *step, const struct survey *s, struct buf *out)
{
    if (step->reason == JOIN_REASON_PODS_UNKNOWN || step->reason == JOIN_REASON_REMOVED_PODS_UNKNOWN) {
        const struct slice why = survey_pods_why(s);
        (void)!buf_printf(out, "%.*s", (int)why.n, (const char *)why.p);
    } else if (step->reason == JOIN_REASON_MISNAMED) {
        (void)!buf_printf(out, "%s is answered by %s", survey_url(s, step->via), survey_answered_as(s, step->via));
    } else if (step->via != JOIN_NOBODY) {
        (void)!buf_append_str(out, survey_url(s, step->via));
    } else if (step->node.v != 0) {
        (void)!buf_printf(out, "node %llu", (unsigned long long)step->node.v);
    } else if (step->refusal != OK) {
        (void)!buf_append_str(out, err_text(step->refusal));
    }
}

static void reason_log(const struct join_step *step, const char *text, struct slice detail)
{
    if (step->reason == JOIN_REASON_FOREIGN) {
        log_error("cluster.foreign", text);
    } else if (reasons[step->reason].usual) {
        log_info("cluster.wait", text, LOG_SLICE("about", detail));
    } else {
        log_warn("cluster.wait", text, LOG_SLICE("about", detail));
    }
}

void reasons_tell(struct reasons *r, const struct join_step *step, const struct survey *s)
{
    const struct join_step *told = &r->told;
    if (step->reason == told->reason && step->via == told->via && step->node.v == told->node.v &&
        step->refusal == told->refusal) {
        return;
    }
    const char *text = text_of(step);
    r->told = *step;
    __atomic_store_n(&r->text, text, __ATOMIC_RELEASE);
    if (text == NULL) {
        return;
    }
    SCOPED_BUF(detail, 4096);
    detail_write(step, s, &detail);
    reason_log(step, text, buf_slice(&detail));
    if (step->act == JOIN_WAIT) {
        notify_status(text, buf_slice(&detail));
    }
}

void reasons_note(const struct reasons *r, struct buf *out)
{
    const char *text = __atomic_load_n(&r->text, __ATOMIC_ACQUIRE);
    if (text != NULL) {
        (void)!buf_printf(out, "%s\n", text); /* as much as fits */
    }
}
