/* The text of emails as SEARCH compares it, for the full-text index. It comes from the code that feeds the matcher. */
#pragma once

#include "storage/mailbox/row.h"
#include "storage/text/text_zone.h"

/* Stands between two texts, such as two header fields. It is no UTF-8, so no needle is found across it. */
#define SEARCH_TEXT_END 0xff

/* Gets casemapped text, in pieces of whole characters that are valid during the call. */
typedef enum err (*search_text_fn)(void *ctx, struct slice mapped);

struct search_source;

MUST_CHECK enum err search_source_new(const struct store *store, struct search_source **out);
void search_source_free(struct search_source *source); /* NULL is allowed */
/* Gives fn every text of the zone that any key could be compared with. ERR_LIMIT: it has more than about 8 MiB of text,
 * or takes as much work. ERR_CORRUPT, and the errors of fn. */
MUST_CHECK enum err search_source_read(struct search_source *source, const struct email_row *email, struct slice record,
                                       enum text_zone zone, search_text_fn fn, void *ctx);
