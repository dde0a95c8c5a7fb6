/* Verbs that may take long (VERB_LONG). They run on threads of their own, and outlast their request. Those that a
 * client has been told of are also in the directory (api_job_store.h). Any thread. */
#pragma once

#include "deploy/admin/api/api_call.h"
#include "deploy/admin/api/api_job_store.h"

#define API_JOBS_PATH "/v1/jobs/"

struct api_jobs;

/* The backend outlives it. */
MUST_CHECK enum err api_jobs_open(uint32_t threads, struct backend *backend, struct api_jobs **out);
/* Waits for those that run. NULL is fine. */
void api_jobs_close(struct api_jobs *all);

/* On a fiber. Makes a job of the call, and takes it; or finds the job that runs the same request with the same rights.
 * Then it waits for up to two seconds. The answer is the verb's, or else 202 with the job's id in out_id.
 * ERR_THROTTLED: there are too many jobs. ERR_NOMEM. */
MUST_CHECK enum err api_jobs_run(struct api_jobs *all, struct api_call **io_call, struct api_answer *out,
                                 char out_id[API_JOB_ID_BYTES]);

/* GET /v1/jobs/{id} */
extern const struct verb_def api_job_verb;
