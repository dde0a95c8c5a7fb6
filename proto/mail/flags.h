/* Numbers shared by frontends and storage: message flags, special uses, FETCH columns. Part of the wire and the
 * records. */
#pragma once

#include <stdint.h>

/* Message flags (RFC 3501, 2.3.2). Bits 8..62 are the mailbox's keywords 0..54; bit 63 says that overflow rows hold
 * more. */
#define FLAG_ANSWERED (UINT64_C(1) << 0)
#define FLAG_FLAGGED (UINT64_C(1) << 1)
#define FLAG_DELETED (UINT64_C(1) << 2)
#define FLAG_SEEN (UINT64_C(1) << 3)
#define FLAG_DRAFT (UINT64_C(1) << 4)
#define FLAG_SYSTEM_MASK UINT64_C(0x1f)
#define FLAG_KEYWORD_SHIFT 8
#define FLAG_KEYWORDS_MAX 55
#define FLAG_OVERFLOW (UINT64_C(1) << 63)
/* Columns of keywords beside rows with FLAG_OVERFLOW: bit j of the first is keyword 55 + j, of the second 247 + j. */
#define FLAG_OVERFLOW_BYTES 24
#define FLAG_OVERFLOW_MORE_BYTES 104

/* RFC 6154 */
#define SPECIAL_USE_NONE 0u
#define SPECIAL_USE_ALL 1u
#define SPECIAL_USE_ARCHIVE 2u
#define SPECIAL_USE_DRAFTS 3u
#define SPECIAL_USE_FLAGGED 4u
#define SPECIAL_USE_JUNK 5u
#define SPECIAL_USE_SENT 6u
#define SPECIAL_USE_TRASH 7u

/* ReadFetch.columns */
#define FETCH_COL_FLAGS (1u << 0)
#define FETCH_COL_MODSEQ (1u << 1)
#define FETCH_COL_INTERNAL (1u << 2)
#define FETCH_COL_SAVED (1u << 3)
#define FETCH_COL_SIZE (1u << 4)
#define FETCH_COL_OBJECTID (1u << 5)
#define FETCH_COL_ENVELOPE (1u << 6)
#define FETCH_COL_BODY (1u << 7)
#define FETCH_COL_BODYSTRUCTURE (1u << 8)
#define FETCH_COL_HEADERS (1u << 9)  /* cached header lines; empty when one of them did not fit: see the record */
#define FETCH_COL_RECORD (1u << 10)  /* the whole message record: part tables */
#define FETCH_COL_CONTENT (1u << 11) /* the message up to FETCH_CONTENT_MAX; empty if larger: see ReadBody */
#define FETCH_COL_LINES (1u << 12)   /* no column: sizes include the line end that POP3 adds to the last line */
/* Envelopes and structures that are incomplete in the record come empty, and the caller makes them from the message.
 * Nodes of level 2 do not know this bit, and send the incomplete texts. */
#define FETCH_COL_WHOLE (1u << 13)
#define FETCH_COL_PREVIEW (1u << 14) /* RFC 8970, made on reading; needs LEVEL_PREVIEW */
#define FETCH_COL_POP3 (1u << 15)    /* no column: ReadFetchResult.pop3. Older nodes have no such entries */
/* ReadFetchResult.estimates, which older nodes leave empty. */
#define FETCH_COL_ESTIMATE (1u << 16)
/* This is no column. FETCH_COL_HEADERS may omit the delivery fields, which saves time. Older nodes ignore the bit. */
#define FETCH_COL_SHARED_HEADERS (1u << 17)
#define FETCH_CONTENT_MAX (128u * 1024)
#define LARGE_CONTENT_MAX (1024u * 1024) /* in a large reply to ReadFetch or ReadBody */
#define FETCH_SECTIONS_MAX 8
#define FETCH_COL_TEXT_MASK                                                                                            \
    (FETCH_COL_ENVELOPE | FETCH_COL_BODY | FETCH_COL_BODYSTRUCTURE | FETCH_COL_HEADERS | FETCH_COL_RECORD |            \
     FETCH_COL_CONTENT | FETCH_COL_PREVIEW)

/* A body above this is staged (ARCHITECTURE, section 5). The record of a message has a limit of its own, and says what
 * it lacks (proto/message/message.h). */
#define BODY_INLINE_MAX (128 * 1024)
#define MESSAGE_RECORD_MAX (32 * 1024)
#define STAGE_BODY_BYTES_MAX (512u * 1024 * 1024)
/* A staged body's chunks but the last: 32 rows of the store (replication/group/group.h, REPL_BODY_CHUNK_DATA), so that
 * rows stay full. */
#define STAGE_CHUNK_BYTES (32 * 4076)
#define OP_UIDS_MAX 1000
#define OP_APPEND_MESSAGES_MAX 1000 /* that one OpAppend stores */
#define OP_RECIPIENTS_MAX 200       /* of one OpDeliver in its shard; ERR_LIMIT beyond */
