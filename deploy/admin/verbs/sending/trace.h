/* The parts of the verb `trace`. */
#pragma once

#include "deploy/admin/verbs/sending/queue.h"

/* --- events as results (trace_event.c) --- */

extern const struct verb_cell verb_trace_cells[];

MUST_CHECK enum err verb_trace_give(struct verb *v, const Pb__TraceEvent *event, struct shard_id shard);

/* --- in plain words (trace_sentence.c) --- */

/* Our address that has forwarded the message to the recipients, or "". */
const char *verb_trace_via(const Pb__TraceEvent *event);
/* The address of the From field if the envelope has another, or else "". */
const char *verb_trace_other_from(const Pb__TraceEvent *event);
/* `of` is the event. For verb_text_of. */
MUST_CHECK enum err verb_trace_sentence(const void *of, struct buf *out);

/* --- reading (trace_merge.c, trace_page.c) --- */

/* As verb_queue_shards, and first the directory, whose history has the refusals. It does without shards that have no
 * leader; the caller ends with verb_queue_read_end. */
MUST_CHECK enum err verb_trace_shards(struct verb *v, struct verb_queue_read *read);
/* Gives all events, the oldest first; those of the shards that answer in any case. *out_n: how many. */
MUST_CHECK enum err verb_trace_all(struct verb *v, const Pb__ReadTrace *req, size_t *out_n);
/* Gives the page that VERB_PAGE_PARAMS ask for, the newest first. */
MUST_CHECK enum err verb_trace_page(struct verb *v, const Pb__ReadTrace *req);
