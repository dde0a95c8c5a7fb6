/* The sink of a verb that the API runs: it gathers all that the verb gives, and makes the answer of it. */
#pragma once

#include <pthread.h>

#include "deploy/admin/api/api_params.h"
#include "deploy/admin/verbs/json/writer.h"

#define API_NOTE_BYTES_MAX 1024

/* Two lists of the same length, in which each element stands behind a comma. */
struct api_notes {
    struct buf texts; /* JSON strings */
    struct buf coded; /* JSON objects */
};

struct api_result {
    struct buf text; /* the result's JSON, or its document */
    struct verb_json json;
    bool is_list;
    bool is_dry_run;                  /* The request has `dry_run`, so a DELETE is answered with a result too. */
    uint64_t queued;                  /* The sum over the notes of verb_warn_queued. */
    char tokens[API_TOKEN_IDS_BYTES]; /* The ids of the tokens that verb_warn_token has named. */
    uint64_t skip, limit;             /* as in struct api_params */
    uint64_t rows;                    /* that the verb has given */

    pthread_mutex_t lock; /* of the rest */
    struct api_notes warnings;
    struct api_notes sentences;
    struct phrase_buf detail; /* of the last failure */
    char subject[API_NOTE_BYTES_MAX];
    const char *field;
    struct {
        char what[64]; /* empty: the verb has told of none */
        char detail[128];
        size_t done, total;
    } progress;
};

/* The caller's `user` points at the struct api_result. */
extern const struct verb_sink api_result_sink;

/* It stays where it is. */
void api_result_init(struct api_result *r);
void api_result_fini(struct api_result *r);
/* After verb_run. */
void api_result_answer(struct api_result *r, const struct api_route *route, const struct verb *v,
                       enum verb_outcome outcome, struct api_answer *out);
/* Appends the progress as JSON. Any thread. */
MUST_CHECK enum err api_result_progress(struct api_result *r, struct buf *out);
