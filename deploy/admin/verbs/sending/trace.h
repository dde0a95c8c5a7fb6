/* The parts of the verb `trace`. */
#pragma once

#include "deploy/admin/verbs/sending/queue.h"

/* --- events as results (trace_event.c) --- */

extern const struct verb_cell verb_trace_cells[];

MUST_CHECK enum err verb_trace_give(struct verb *v, const Pb__TraceEvent *event, struct shard_id shard);

/* --- in plain words (trace_sentence.c) --- */

/* `of` is the event. For verb_text_of. */
MUST_CHECK enum err verb_trace_sentence(const void *of, struct buf *out);

/* --- reading (trace_merge.c, trace_page.c) --- */

/* As verb_queue_shards, and first the directory, whose history has the refusals. */
MUST_CHECK enum err verb_trace_shards(struct verb *v, verb_shard_visit visit, void *user);
/* Gives all events, the oldest first; those of the shards that answer in any case. *out_n: how many. */
MUST_CHECK enum err verb_trace_all(struct verb *v, const Pb__ReadTrace *req, size_t *out_n);
/* Gives the page that VERB_PAGE_PARAMS ask for, the newest first. */
MUST_CHECK enum err verb_trace_page(struct verb *v, const Pb__ReadTrace *req);
