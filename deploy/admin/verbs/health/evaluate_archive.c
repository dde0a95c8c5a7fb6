/* The archive's packs, and each node's buckets. */
#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"

#define READS_WITHIN_S 300
#define FAILURES_MIN 3

static void packs_evaluate(const struct health_survey *s, struct findings *f)
{
    const uint64_t lost = health_sum(s, FIGURE_ARCHIVE_LOST);
    const uint64_t single = health_sum(s, FIGURE_ARCHIVE_SINGLE);
    if (lost > 0) {
        finding_add(f, CHECK_ARCHIVE_PACKS_LOST, "The archive has no sound copy of %s.",
                    findings_count(f, lost, "pack"));
    }
    if (single > 0) {
        finding_add(f, CHECK_ARCHIVE_ONE_COPY, "The archive has only one copy of %s.",
                    findings_count(f, single, "pack"));
    }
    if (health_max(s, FIGURE_ARCHIVE_UNCLAIMED) > 0) {
        finding_add(f, CHECK_ARCHIVE_UNCLAIMED, "This cluster has not claimed the archive's buckets.");
    }
}

static void buckets_evaluate(const struct health_survey *s, const struct health_node *n, struct findings *f)
{
    const Pb__Process *self = n->answer->self;
    if (health_figure(self, FIGURE_ARCHIVE_BUCKETS) != NULL && health_value(self, FIGURE_ARCHIVE_BUCKETS) == 0 &&
        health_sum(s, FIGURE_ARCHIVE_MESSAGES) > 0) {
        finding_add(f, CHECK_ARCHIVE_NOT_CONFIGURED, "%s has no archive.url, but mail is archived.", n->title);
    }
    if (health_rises(self, FIGURE_ARCHIVE_READ_FAILURES, READS_WITHIN_S) > 0) {
        finding_add(f, CHECK_ARCHIVE_READS_FAILING,
                    "%s could not read archived attachments within the last five minutes.", n->title)
            ->command = advice_log_command(f, s->pods, n->name);
    }
    if (health_value(self, FIGURE_ARCHIVE_UNREACHABLE) > 0) {
        finding_add(f, CHECK_ARCHIVE_UNREACHABLE, "%s cannot reach a bucket of the archive, or is refused.", n->title)
            ->command = advice_log_command(f, s->pods, n->name);
    }
    if (health_rises(self, FIGURE_ARCHIVE_FAILURES, EVALUATE_HOUR_S) >= FAILURES_MIN) {
        finding_add(f, CHECK_ARCHIVE_FAILING, "%s has failed repeatedly at archiving within the last hour.", n->title)
            ->command = advice_log_command(f, s->pods, n->name);
    }
}

void evaluate_archive(const struct health_survey *s, struct findings *f)
{
    packs_evaluate(s, f);
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->answer != NULL) {
            buckets_evaluate(s, n, f);
        }
    }
}
