/* Keeps the state of jobs in the directory, so that every process can show it. Calls block.
 *
 * An id is its owner, one of the owner's slots, and a random part. The first two name the setting, so no tenant has
 * more settings than slots. */
#pragma once

#include "deploy/admin/api/api_answer.h"

#define API_JOB_ID_BYTES 33
#define API_JOB_RIGHTS_BYTES 384
#define API_JOB_DOCUMENT_BYTES_MAX (30 * 1024)
#define API_JOB_BEAT_MS 3000 /* a job that runs is written so often */
#define API_JOB_KEEP_S 3600

struct backend;

struct api_job_state {
    char id[API_JOB_ID_BYTES];
    char rights[API_JOB_RIGHTS_BYTES]; /* the same for all callers with the same role and scope */
    bool ended;
    bool has_slot;
};

/* Of a new job. */
void api_job_state_init(struct api_job_state *s, const struct verb_principal *who);
bool api_job_is_visible(const char *rights, const struct verb *v);

/* The first write takes a slot, and changes the id. ERR_LIMIT: none is free. */
MUST_CHECK enum err api_job_store_write(struct backend *b, struct api_job_state *io, struct slice document);
/* Appends the document. That of a job whose process has stopped writing says that it has failed. ERR_NOTFOUND. */
MUST_CHECK enum err api_job_store_read(struct verb *v, const char *id, struct api_answer *out);
