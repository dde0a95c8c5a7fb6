/* The archive's packs, each node's buckets, and objects in unreadable storage classes. */
#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"

#define READS_WITHIN_S 300
#define FAILURES_MIN 3

static void lost_users_name(const struct health_names *users, struct findings *f, struct finding *io)
{
    if (users->n == 0) {
        return;
    }
    const char *list = users->at[0];
    for (size_t i = 1; i < users->n; i++) {
        list = findings_text(f, "%s, %s", list, users->at[i]);
    }
    io->affected = findings_text(f, "These users cannot open some old attachments: %s.%s", list,
                                 users->incomplete ? " `pillarbox ctl archive verify` lists all affected users." : "");
}

/* A node's count of cold objects never falls, so it matters only while some pack lacks a copy. */
static void storage_classes_evaluate(const struct health_survey *s, struct findings *f)
{
    const bool lacks_copy = health_sum(s, FIGURE_ARCHIVE_LOST) > 0 ||
                            (health_sum(s, FIGURE_ARCHIVE_SINGLE) > 0 && health_max(s, FIGURE_ARCHIVE_BUCKETS) > 1);
    if (lacks_copy && health_sum(s, FIGURE_ARCHIVE_COLD) > 0) {
        finding_add(f, CHECK_ARCHIVE_STORAGE_CLASS,
                    "Packs of the archive were found in a storage class that cannot be read immediately.");
    }
    for (size_t i = 0; i < s->cold_backups.n; i++) {
        finding_add(f, CHECK_BACKUP_STORAGE_CLASS,
                    "A backup is in a storage class that cannot be read immediately: %s.", s->cold_backups.at[i]);
    }
}

static void packs_evaluate(const struct health_survey *s, struct findings *f)
{
    const uint64_t lost = health_sum(s, FIGURE_ARCHIVE_LOST);
    const uint64_t single = health_sum(s, FIGURE_ARCHIVE_SINGLE);
    if (lost > 0) {
        struct finding *finding = finding_add(f, CHECK_ARCHIVE_PACKS_LOST, "The archive has no intact copy of %s.",
                                              findings_count(f, lost, "pack"));
        lost_users_name(&s->lost_users, f, finding);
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
        finding_add(f, CHECK_ARCHIVE_NOT_CONFIGURED, "%s has no archive.url, although the cluster has archived mail.",
                    n->title);
    }
    if (health_rises(self, FIGURE_ARCHIVE_READ_FAILURES, READS_WITHIN_S) > 0) {
        finding_add(f, CHECK_ARCHIVE_READS_FAILING,
                    "%s could not read archived attachments within the last five minutes.", n->title)
            ->command = advice_log_command(f, s->pods, n->name);
    }
    if (health_value(self, FIGURE_ARCHIVE_UNREACHABLE) > 0) {
        finding_add(f, CHECK_ARCHIVE_UNREACHABLE, "%s cannot reach a bucket of the archive, or is denied access to it.",
                    n->title)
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
    storage_classes_evaluate(s, f);
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->answer != NULL) {
            buckets_evaluate(s, n, f);
        }
    }
}
