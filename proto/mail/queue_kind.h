/* The kinds of queued mail (QueueKind), by which routes and the queue's filters select messages. Pure. */
#pragma once

#include "proto/base/buf.h"
#include "proto/schema/queue.pb-c.h"

#define QUEUE_KIND_WORDS "`own`, `forwarded`, `notice` or `junk`"

static inline uint32_t queue_kind_bit(Pb__QueueKind kind)
{
    return 1u << kind;
}

/* Returns true if the bit set `kinds` contains `kind`. The empty set matches every kind. */
static inline bool queue_kinds_match(uint32_t kinds, Pb__QueueKind kind)
{
    return kinds == 0 || (kinds & queue_kind_bit(kind)) != 0;
}

/* Returns the stored kind, or derives one from the envelope. Never returns KIND_UNKNOWN. */
Pb__QueueKind queue_kind_of(const Pb__QueueMessage *m);
/* Returns true if a message with QUEUE_FLAG_LOCAL is likely spam that a local user has submitted. */
static inline bool queue_kind_is_user_spam(const Pb__QueueMessage *m)
{
    return m->kind == PB__QUEUE_KIND__KIND_JUNK && m->submitter[0] != '\0';
}

const char *queue_kind_name(Pb__QueueKind kind);

/* Parses a list such as "forwarded,notice" into bits. ERR_INVAL: the list is empty, or has an unknown word. */
MUST_CHECK enum err queue_kinds_parse(struct slice list, uint32_t *out);

#define QUEUE_KINDS_MAX 4

/* Returns the number of kinds in the set, and their names. */
size_t queue_kinds_names(uint32_t kinds, const char *out[QUEUE_KINDS_MAX]);
