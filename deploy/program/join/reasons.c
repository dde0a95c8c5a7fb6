#include "deploy/program/join/reasons.h"

#include "deploy/program/service/notify.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

static const struct reason {
    bool usual; /* a start in which nothing is wrong may meet it */
    const char *text;
} reasons[JOIN_REASONS] = {
    [JOIN_REASON_UNFINISHED] = {true, "the data directory has a store but no node.id: waits for the restore to end"},
    [JOIN_REASON_RESTORE] = {true, "no node has a cluster: waits for one to be restored"},
    [JOIN_REASON_NOT_FIRST] = {true, "no node that answers has a cluster: waits for the first node to found one"},
    [JOIN_REASON_NO_FIRST] = {false, "no node is the first of its own cluster.seeds, so none founds a cluster"},
    [JOIN_REASON_TWO_FIRST] = {false, "another node takes itself for the first, too: give all the same cluster.seeds"},
    [JOIN_REASON_PODS_UNKNOWN] = {false, "founds no cluster while the number of pods is not known"},
    [JOIN_REASON_SILENT] = {true, "founds no cluster while a seed or pod does not answer: it may have one"},
    [JOIN_REASON_MISNAMED] = {false, "founds no cluster while an address is answered under another one: the name is "
                                     "stale, or cluster.seeds spells it otherwise than that node"},
    [JOIN_REASON_BUSY] = {true, "founds no cluster while another node is joining one, or waits for a restore"},
    [JOIN_REASON_LISTENS] = {true, "no seed or pod has a cluster: founds one unless a member of one calls"},
    [JOIN_REASON_LEAVING] = {true, "this pod is scaled away, and joins no cluster"},
    [JOIN_REASON_TWO_CLUSTERS] = {false, "the nodes have data of different clusters: empty the data directories of "
                                         "the wrong one"},
    [JOIN_REASON_NO_TABLE] =
        {true, "waits for the first node to enter itself in the node table; it needs cluster.peer_listen"},
    [JOIN_REASON_NO_LEADER] = {false, "there is a cluster, but no majority of its nodes answers: start them. If their "
                                      "data is lost: pillarbox ctl cluster recover, or a restore"},
    [JOIN_REASON_REFUSED] = {false, "the cluster refuses this node"},
    [JOIN_REASON_HOLDER_UP] = {true, "a node that is not down has this peer address: replaces it only once it is"},
    [JOIN_REASON_HOLDER_ELSEWHERE] = {false, "a node that is down has this peer address, and its RPC address does not "
                                             "lead here yet: it may be alive, and is not replaced"},
    [JOIN_REASON_HOLDER_NEEDED] = {false, "a node that is down has this peer address, but a shard has no majority "
                                          "without it: it is not replaced"},
    [JOIN_REASON_FOREIGN] = {false, "the data directory is of another cluster than most nodes: serves nothing. It may "
                                    "have the only copy of mail, so see first which cluster has your users"},
    [JOIN_REASON_REMOVED_LEAVING] = {true, "this node was removed, and its pod is scaled away: does not join anew"},
    [JOIN_REASON_REMOVED_PODS_UNKNOWN] = {false, "this node was removed: joins anew once the number of pods is known"},
    [JOIN_REASON_REMOVED_NEEDED] = {false, "this node was removed: joins anew once every shard's group has let it go"},
};

static const char *text_of(const struct join_step *step)
{
    const enum err e = step->refusal;
    if (e == ERR_PERM) {
        return "the cluster refuses this node: cluster.certificate must be a node's, not a frontend's";
    }
    if (e == ERR_UNSUPPORTED) {
        return "the cluster uses what this program does not know yet: run its version";
    }
    if (e == ERR_LIMIT) {
        return "the cluster refuses this node: it has as many nodes as it can have";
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
