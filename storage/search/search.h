/* SEARCH (RFC 3501, 6.4.4) of one mailbox. The key tree is compiled to a program, which is evaluated for each message
 * in steps of rising cost: the row, the message record, the header block, the text of the body. A key that cannot be
 * decided yet is unknown, and AND, OR and NOT combine unknowns, so most messages cost no more than their row. Decided
 * keys are not evaluated again, and all text keys share one pass over the body. Text compares as substring under
 * i;unicode-casemap (RFC 5051), as a reader sees it (proto/message/view.h and canon.h). The full-text index
 * (storage/text) says along with the row which texts a message cannot have; whether it has one is always decided by
 * reading it. Keys about the sent date or a field of the record need only the row if the cache has the value.
 *
 * Searched are the header, the body's texts, HTML also as its source, and the headers of messages in it, and for TEXT
 * also the MIME headers of parts, with the decoded names of attachments. Of a message with more parts than the parser
 * tells apart (message.h) the whole body is searched undecoded, too. Memory: the key tree in the arena, and about half
 * a MiB of buffers for a message of any size, 2 MiB when its record lacks some of its parts.
 *
 * A run ends when its time is up. If that happens within its first message, it pauses there (search_pauses.h). */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/uidset.h"
#include "proto/mail/search_limits.h"
#include "proto/message/canon.h"
#include "proto/message/message.h"
#include "proto/message/view.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/keyword.h"
#include "storage/search/search_cache.h"
#include "storage/search/search_pauses.h"
#include "storage/text/text_query.h"

/* Bounds of a text to search for, as given and after casemapping. */
#define SEARCH_TEXT_BYTES_MAX (64 * 1024)
#define SEARCH_NEEDLE_BYTES_MAX (256 * 1024)
#define SEARCH_HEADER_BYTES_MAX (256 * 1024) /* in memory at a time */
/* Runs of UIDs in one result, which must fit a reply frame: 5 bytes each. Longer ones are rare. Gaps add up to at most
 * 2^32, so fewer than 2,100 take four bytes or more; and no budget lets a run have 16,384 messages. */
#define SEARCH_RUNS_MAX 45000
/* The limit against expensive searches. A message's text is decoded once, whatever the keys, so only comparing counts
 * as work. This many text keys and header keys are not counted, so a search with few keys never reaches the limit. */
#define SEARCH_FREE_KEYS 32
#define SEARCH_WORK_BYTES_MAX (UINT64_C(16) << 30)

struct search_key;

/* When to stop. Every run finishes a message or advances within one, so that a caller who continues reaches the end. */
struct search_budget {
    struct clock *clock;
    uint64_t end_ms;         /* monotonic: the run ends and says where to continue */
    uint64_t work_bytes_max; /* Bytes of one message that keys beyond the free ones may compare: ERR_LIMIT. */
    uint64_t deadline_ms;    /* nobody waits any more: ERR_TIMEOUT */
    bool yields;             /* The run often offers its CPU to other threads. */
    uint64_t yielded_us;
};

struct search_result {
    struct uidset uids; /* matches are added; the caller initialises and frees it */
    uint64_t modseq;    /* the greatest among them */
    uint32_t next_uid;  /* where to continue; 0: the search is complete */
    uint64_t pause_id;  /* Names the pause within the message next_uid. 0: there is none. */
};

/* The steps in which a MIME part is read. */
enum search_stage { SEARCH_STAGE_HEADER, SEARCH_STAGE_KIND, SEARCH_STAGE_VIEW, SEARCH_STAGE_SOURCE };

/* How far a pass over the texts of one zone has come. All zeros is its beginning. */
struct search_pass_position {
    bool begun;
    uint32_t part;
    enum search_stage stage;
    enum msg_view_kind kind; /* of the part, from SEARCH_STAGE_VIEW on */
    uint32_t view_bytes;     /* Bytes of the part that `view` has been fed. */
    struct msg_view view;
    struct msg_canon canon;
    size_t kept; /* Bytes at the front of search.mapped that have been searched. */
};

/* The variables of the loops over a message, so that they can go on after a pause. It points into no transaction. All
 * zeros is the beginning, and each loop restores that when it ends. */
struct search_position {
    uint32_t block_off;        /* Where a paused search_blocks reads on. search.header has the bytes before. */
    struct msg_parser *parser; /* of search_load_parts */
    struct search_pass_position pass;
};

struct search {
    /* set by the caller */
    const struct store *store;
    struct account_id account;
    uint32_t mailbox;
    struct arena *arena;
    struct text_use *text;             /* may be NULL */
    uint32_t messages;                 /* in the mailbox; only needed with `text` */
    struct search_cache *cache;        /* may be NULL */
    struct search_cache_key cache_key; /* with `cache` or `pauses`: all but the column */
    struct search_pauses *pauses;      /* NULL: the first message of a run is searched to its end. */
    uint64_t pause_id;                 /* That of the previous run's result. */
    /* After ERR_CORRUPT: whether the search goes on, and that message does not match. NULL: it ends. */
    bool (*skips_damaged)(const void *ctx);
    const void *ctx;
    /* search_compile's */
    struct search_key *root;
    size_t n_keys;
    struct uidset *sets; /* one for each UIDS key */
    size_t n_sets;
    struct uidset narrow; /* if narrowed: every match is among these */
    bool narrowed;
    uint32_t uid_min;
    struct search_key **active; /* room for all keys that look for text */
    size_t n_texts;
    struct text_needle needles[TEXT_NEEDLES_MAX]; /* that the index is asked about */
    size_t n_needles;
    struct search_cache_cursor **cursors; /* by column; NULL where no key uses it */
    /* search_run's, kept from message to message */
    struct search_budget budget;
    unsigned spent;     /* since the last look at the clock */
    uint64_t cost_left; /* bounds the work when the budget has no clock */
    struct text_query *query;
    bool progress; /* a message has been finished */
    bool overdue;  /* The time is up within the first message, so the run pauses at the next opportunity. */
    bool paused;   /* The run has paused. */
    struct search_position at;
    uint64_t serial;
    struct buf sections;      /* of a packed record, */
    struct msg_record record; /* decoded */
    struct buf adjusted;      /* The sections of `record` that delivery fields have changed. */
    struct buf header;
    struct buf raw;
    struct buf decoded;
    struct buf canonical;
    struct buf mapped;
    struct buf parts;        /* a record made from the message, */
    struct msg_record whole; /* decoded */
};

/* Nesting of a packed ReadSearch, before anything recursive touches it: ERR_LIMIT, ERR_INVAL. */
MUST_CHECK enum err search_check_depth(struct slice packed);
/* Keeps views of `key`. ERR_INVAL (malformed), ERR_LIMIT (depth, keys, bytes of a text), ERR_NOMEM. search_fini in
 * every case. */
MUST_CHECK enum err search_compile(struct search *s, const Pb__SearchKey *key, const struct keyword_table *keywords);
/* After search_compile: only messages with these UIDs are looked at. ERR_NOMEM. */
MUST_CHECK enum err search_narrow(struct search *s, const struct uidset *set);
/* Messages from from_uid on. ERR_LIMIT, ERR_TIMEOUT (search_budget), ERR_OVERLOAD (too many searches have paused),
 * store errors. */
MUST_CHECK enum err search_run(struct search *s, uint32_t from_uid, const struct search_budget *budget,
                               struct search_result *out);
void search_fini(struct search *s);
