#include "deploy/admin/verbs/health/evaluate.h"

enum err health_evaluate(const struct health_survey *s, struct findings *f)
{
    if (s->map == NULL) {
        finding_add(f, CHECK_NO_STORAGE,
                    "The storage node that was queried does not answer, or is not part of a cluster yet.");
        return findings_end(f);
    }
    evaluate_cluster(s, f);
    evaluate_stores(s, f);
    evaluate_archive(s, f);
    evaluate_ownership(s, f);
    evaluate_processes(s, f);
    evaluate_services(s, f);
    evaluate_certificates(s, f);
    evaluate_refusals(s, f);
    evaluate_queue(s, f);
    return findings_end(f);
}
