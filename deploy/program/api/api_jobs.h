/* Verbs that may take long (VERB_LONG). They run on threads of their own, and outlast their request. Only this process
 * knows its jobs, and only until it ends. Any thread. */
#ifndef DEPLOY_PROGRAM_API_API_JOBS_H
#define DEPLOY_PROGRAM_API_API_JOBS_H

#include "deploy/program/api/api_call.h"

#define API_JOB_ID_BYTES 33
#define API_JOBS_PATH "/v1/jobs/"

struct api_jobs;

MUST_CHECK enum err api_jobs_open(uint32_t threads, struct api_jobs **out);
/* Waits for those that run. NULL is fine. */
void api_jobs_close(struct api_jobs *all);

/* On a fiber. Makes a job of the call, and takes it; or finds the job that runs the same request with the same rights.
 * Then it waits for up to two seconds. The answer is the verb's, or else 202 with the job's id in out_id.
 * ERR_THROTTLED: there are too many jobs. ERR_NOMEM. */
MUST_CHECK enum err api_jobs_run(struct api_jobs *all, struct api_call **io_call, struct api_answer *out,
                                 char out_id[API_JOB_ID_BYTES]);

/* GET /v1/jobs/{id} */
extern const struct verb_def api_job_verb;

#endif /* DEPLOY_PROGRAM_API_API_JOBS_H */
