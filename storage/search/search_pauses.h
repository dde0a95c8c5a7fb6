/* The searches of a node that have paused within a message. A pause keeps what the next request needs to go on: the
 * answers of the keys so far, and the state of the decoders, which iconv cannot serialize. It holds no transaction.
 *
 * A pause may be lost at any time, for example when another node becomes the leader. The search then begins that
 * message again. Any thread may call. */
#pragma once

#include "proto/base/err.h"

/* A pause takes some 50 KiB, and up to 2 MiB for a message with a huge header or thousands of parts. */
#define SEARCH_PAUSES_MAX 128
#define SEARCH_PAUSES_ACCOUNT_MAX 16
/* A pause that is not resumed within this time may be dropped. Younger ones never make room for others, since searches
 * that displace each other would never end. */
#define SEARCH_PAUSE_KEEP_MS 60000

struct search_pauses;

/* ERR_NOMEM. */
MUST_CHECK enum err search_pauses_new(struct search_pauses **out);
void search_pauses_free(struct search_pauses *pauses); /* NULL is allowed */
