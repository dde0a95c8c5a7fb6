/* Each node's disk, and the damage in its store. */
#include <inttypes.h>

#include "deploy/admin/verbs/context/wording.h"
#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"
#include "proto/base/minmax.h"

#define ROOM_BYTES_MIN (UINT64_C(1) << 30)

static const char *full_affects(const struct health_survey *s, const struct health_node *n, struct findings *f)
{
    const bool directory = n->answer->n_leads > 0 && n->answer->leads[0] == 0;
    const size_t led = n->answer->n_leads - directory;
    if (led == 0) {
        return "Nobody, as long as other nodes lead this node's shards. A shard refuses mail once most of its replicas "
               "are full.";
    }
    return findings_text(f, "New mail is refused for %s, and senders try again later. Users can read and delete mail.",
                         advice_share(s, f, led));
}

static void disk_evaluate(const struct health_survey *s, const struct health_node *n, struct findings *f)
{
    const Pb__Process *self = n->answer->self;
    const uint64_t free_bytes = health_value(self, FIGURE_FREE_BYTES);
    const uint64_t room_bytes = u64_minus(free_bytes, health_value(self, FIGURE_RESERVE_BYTES));
    const uint64_t enough_bytes = u64_max((free_bytes + health_value(self, FIGURE_USED_BYTES)) / 10, ROOM_BYTES_MIN);
    char size[VERB_SIZE_TEXT_BYTES];
    if (health_value(self, FIGURE_FULL) > 0) {
        finding_add(f, CHECK_DISK_FULL, "%s refuses mail: it has less than storage.reserve (%s) left.", n->title,
                    verb_size_text(health_value(self, FIGURE_RESERVE_BYTES), size))
            ->affected = full_affects(s, n, f);
    } else if (health_figure(self, FIGURE_FREE_BYTES) != NULL && room_bytes < enough_bytes) {
        finding_add(f, CHECK_DISK_LOW, "%s has only %s of free space left for mail.", n->title,
                    verb_size_text(room_bytes, size));
    }
}

static void damage_evaluate(const struct health_node *n, struct findings *f)
{
    const Pb__Process *self = n->answer->self;
    const uint64_t unrepaired = health_value(self, FIGURE_DAMAGE_UNREPAIRED);
    const uint64_t damaged = health_value(self, FIGURE_REPLICAS_DAMAGED);
    const uint64_t disputed = health_value(self, FIGURE_REPLICAS_DISPUTED);
    if (unrepaired > 0 || damaged > 0) {
        finding_add(f, CHECK_DAMAGE_UNREPAIRED, "%s has damaged data for which no good copy is available, in %s.",
                    n->title, findings_count(f, u64_max(unrepaired, damaged), "place"));
    }
    if (disputed > 0) {
        finding_add(f, CHECK_REPLICAS_DISPUTED, "The replicas of %s that %s leads differ, and no majority agrees.",
                    findings_count(f, disputed, "shard"), n->title);
    }
    if (health_rises(self, FIGURE_DAMAGE_FOUND, EVALUATE_HOUR_S) > 0) {
        finding_add(f, CHECK_DAMAGE_FOUND, "%s has found damage in its store within the last hour.", n->title);
    }
}

static void scrub_evaluate(const struct health_node *n, struct findings *f)
{
    const uint64_t age_s = health_value(n->answer->self, FIGURE_SCRUB_AGE_S);
    const uint64_t interval_s = health_value(n->answer->self, FIGURE_SCRUB_INTERVAL_S);
    if (interval_s > 0 && age_s > 2 * interval_s) {
        finding_add(f, CHECK_SCRUB_OVERDUE, "%s has not checked its whole store for %s.", n->title,
                    findings_duration(f, age_s))
            ->command = findings_text(f, "pillarbox ctl scrub start %" PRIu64, n->id);
    }
}

void evaluate_stores(const struct health_survey *s, struct findings *f)
{
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->answer != NULL) {
            disk_evaluate(s, n, f);
            damage_evaluate(n, f);
            scrub_evaluate(n, f);
        }
    }
}
