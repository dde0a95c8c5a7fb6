/* Findings about copies of the cluster, and about who owns its backups and its archive. */
#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"

void evaluate_ownership(const struct health_survey *s, struct findings *f)
{
    if (health_max(s, FIGURE_IS_COPY) > 0) {
        finding_add(f, CHECK_TEST_COPY, "cluster.copy declares this cluster to be a test copy.");
    }
    if (health_max(s, FIGURE_BACKUP_IN_DOUBT) > 0) {
        finding_add(f, CHECK_BACKUP_OWNER_IN_DOUBT,
                    "Another cluster, or a copy of this cluster, has backed up to the same location.");
    }
    if (health_max(s, FIGURE_ARCHIVE_IN_DOUBT) > 0) {
        finding_add(f, CHECK_ARCHIVE_OWNER_IN_DOUBT,
                    "This cluster runs on copied data, or a copy of this cluster has used the archive.");
    }
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->answer != NULL && health_value(n->answer->self, FIGURE_ARCHIVE_WRONG_BUCKETS) > 0) {
            finding_add(f, CHECK_ARCHIVE_WRONG_BUCKETS,
                        "%s uses different archive buckets from the rest of the cluster, or its buckets lack a pack "
                        "that it needs.",
                        n->title)
                ->command = advice_log_command(f, s->pods, n->name);
        }
    }
}
