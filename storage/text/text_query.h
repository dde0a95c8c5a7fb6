/* The index as one search sees it: in which zones of an email can a needle be? The answer "here" may be wrong, the
 * answer "not here" never is. So a query does not fail: where the index cannot be used, it answers "anywhere".
 *
 * A segment is looked into when the first of its emails is asked about, for all needles at once. So a search that
 * continues in a further call pays for the segments ahead of it only. Memory: 12 bytes for each email of those. */
#pragma once

#include "storage/mailbox/key.h"
#include "storage/text/text_zone.h"

#define TEXT_NEEDLES_MAX 32
#define TEXT_ANYWHERE UINT64_MAX

/* What a search is given (read_context.text), and what it tells. The search takes a read transaction of its own. */
struct text_use {
    struct kv *index;   /* NULL: there is none, and the search only counts */
    uint64_t uncovered; /* messages that the index was asked about and does not cover */
    uint64_t excluded;  /* answers of the index that a message cannot have a key's text */
    bool unsound;       /* a segment was damaged or of other mail: the account needs text_index_check */
};

struct text_needle {
    struct slice text; /* casemapped */
    unsigned zones;    /* TEXT_IN_* */
};

/* Whether the index can say anything of this text. One or two letters are everywhere. */
bool text_needle_narrows(struct slice text);

struct text_query;

/* Keeps views of `use`, `shard` and the needles. `messages` bounds how many will be asked about: few are read sooner
 * than a large index. NULL when there is no memory. */
struct text_query *text_query_new(struct text_use *use, const struct store *shard, struct account_id a,
                                  const struct text_needle *needles, size_t n, uint64_t messages);
void text_query_free(struct text_query *q); /* NULL is allowed */
/* The zones for all needles. *out_slow is set when a segment was looked into, which can take milliseconds. */
uint64_t text_query_test(struct text_query *q, uint64_t email, bool *out_slow);

static inline unsigned text_answer_zones(uint64_t answer, unsigned needle)
{
    return (unsigned)(answer >> needle * TEXT_ZONES) & TEXT_IN_BOTH;
}
