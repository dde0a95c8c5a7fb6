/* What the files of search/ share: the compiled key, the message under evaluation, and the steps between them. */
#pragma once

#include "proto/message/field.h"
#include "proto/message/canon.h"
#include "proto/message/message.h"
#include "storage/mailbox/email.h"
#include "storage/search/search.h"
#include "storage/text/text_find.h"

/* In order of cost. search_scan works at SEARCH_BODY. At SEARCH_END a text that it has not found is not there. */
enum search_level { SEARCH_ROW, SEARCH_RECORD, SEARCH_HEADER, SEARCH_BODY, SEARCH_END };
enum search_answer { SEARCH_UNKNOWN, SEARCH_NO, SEARCH_YES };

/* The cache's columns: each field of the record as HEADER compares it, each as ADDRESS does, and the sent date. */
enum { SEARCH_COLUMN_ADDRESS = MSG_FIELD_COUNT, SEARCH_COLUMN_SENT = 2 * MSG_FIELD_COUNT, SEARCH_COLUMNS };

struct search_key {
    Pb__SearchKey__Op op;
    uint8_t level;  /* enum search_level: the lowest that can decide the key */
    uint8_t reads;  /* the same without the index and the cache, of a key without children */
    uint8_t zones;  /* TEXT_IN_*: where its text is looked for */
    bool indexed;   /* the index is asked about its text, */
    uint8_t asked;  /* as this of search.needles */
    uint8_t cost;   /* order among its siblings */
    uint8_t answer; /* enum search_answer for the message `serial` */
    int keyword;    /* KEYWORD: its number; -1: no message has it */
    uint64_t serial;
    const Pb__SearchKey *pb;
    size_t set;                         /* UIDS: which of search.sets */
    struct slice name;                  /* HEADER, ADDRESS */
    enum msg_field field;               /* the same, MSG_FIELD_OTHER when the record does not keep it */
    struct slice needle;                /* canonical and casemapped text */
    struct search_cache_cursor *cursor; /* NULL: the cache is not asked */
    struct search_key *children;
    size_t n_children;
};

/* What has been done for one message, over all runs. */
struct search_counters {
    uint64_t work_bytes;  /* search_work_add */
    uint32_t header_keys; /* Number of keys that have read the header. */
    uint32_t zone;        /* The enum text_zone that search_scan has reached. */
    bool has_parts;       /* search.parts is this message's record. */
};

/* One message under evaluation. */
struct search_message {
    uint32_t uid;
    const struct message_row *row;
    bool asked;      /* the index has been, */
    uint64_t answer; /* and this is what it said */
    struct search_counters counters;
    /* from SEARCH_RECORD on */
    const struct email_row *email;
    struct slice stored;             /* its record */
    const struct msg_record *record; /* NULL until search_unpack */
    enum pack_need unpacked;
    bool header_loaded; /* search.header holds all of it */
};

static inline bool search_decided(const struct search *s, const struct search_key *k)
{
    return k->serial == s->serial && k->answer != SEARCH_UNKNOWN;
}

static inline bool search_contains(struct slice hay, struct slice needle)
{
    return needle.n == 0 || text_find(hay, needle) < hay.n;
}

/* The zones in which the message can have the key's text, as far as the index has been asked. */
static inline unsigned search_key_zones(const struct search_key *k, const struct search_message *m)
{
    return k->indexed && m->asked ? k->zones & text_answer_zones(m->answer, k->asked) : k->zones;
}

/* The fields for which the index has the text that ADDRESS compares. */
static inline bool search_is_address(struct slice name)
{
    enum msg_field f = msg_field_find(name);
    return f == MSG_FIELD_FROM || f == MSG_FIELD_TO || f == MSG_FIELD_CC || f == MSG_FIELD_BCC;
}

/* Removes quotes and brackets, without which addresses are compared: those of the field (msg_addresses_text) and those
 * in encoded names. Returns the number of bytes that are left. */
static inline size_t search_drop_quotes(uint8_t *p, size_t n)
{
    size_t left = 0;
    for (size_t i = 0; i < n; i++) {
        if (p[i] != '"' && p[i] != '\\' && p[i] != '<' && p[i] != '>') {
            p[left++] = p[i];
        }
    }
    return left;
}

/* Costs are in rows, of about 100 ns, and decide how often the clock is read. ERR_TIMEOUT: the time is up, and the
 * message is abandoned. ERR_LIMIT: a search without a clock has used up cost_left. */
#define SEARCH_COST_CLOCK 256
MUST_CHECK enum err search_spend(struct search *s, unsigned cost);
/* Counts bytes that keys beyond the free ones have compared. ERR_LIMIT. */
MUST_CHECK enum err search_work_add(const struct search *s, struct search_message *m, uint64_t bytes);

/* Pauses if the run is overdue: ERR_TIMEOUT unwinds the stack. Call it only directly after a step forward, and where
 * search.at and the message's counters tell all loops on the stack how to go on. */
MUST_CHECK static inline enum err search_pause_point(struct search *s)
{
    s->paused = s->overdue;
    return s->paused ? ERR_TIMEOUT : OK;
}

/* --- search_pauses.c --- */
/* Moves the state of the paused message to search.pauses. ERR_OVERLOAD: there is no room. ERR_NOMEM. */
MUST_CHECK enum err search_pause_save(struct search *s, const struct search_message *m, uint64_t *out_id);
/* Takes the pause search.pause_id, and restores its state if it belongs to this message. io_row is m->row. */
void search_pause_resume(struct search *s, struct search_message *m, struct message_row *io_row);

/* --- search_compile.c --- */
/* Makes a search without keys, which search_fini ends. */
void search_init(struct search *s);
/* Frees what the position owns, and sets it to the beginning. */
void search_position_reset(struct search_position *at);

/* --- search_eval.c --- */
/* Evaluates the whole program; SEARCH_UNKNOWN when the level cannot decide it. */
MUST_CHECK enum err search_eval(struct search *s, struct search_message *m, enum search_level level,
                                enum search_answer *out);

/* --- search_header.c --- */
/* Appends to search.mapped the texts that the key is compared with, one for each of its fields in the block, and
 * SEARCH_TEXT_END behind each. ERR_LIMIT: they are too long for the cache. */
MUST_CHECK enum err search_field_texts(struct search *s, const struct search_key *k, struct slice block);
/* Whether the header block has the key's field with its text in the value. An empty text asks for the field only. */
MUST_CHECK enum err search_field(struct search *s, const struct search_key *k, struct slice block, bool *out);
/* Takes the next field with this name from a header block. False: there is none. */
bool search_field_next(struct slice *io_block, struct slice name, struct slice *out_value);
/* Whether a header value is its own decoded text, but for the line ends of its folds. */
bool search_value_is_plain(struct slice value);
/* Appends the next piece of a text to search.mapped, canonical and casemapped. The second one takes the last piece. */
MUST_CHECK enum err search_map(struct search *s, struct msg_canon *canon, struct slice utf8);
MUST_CHECK enum err search_map_last(struct search *s, struct msg_canon *canon, struct slice utf8);
/* Calls put with the decoded text of a header value, in pieces of bounded size, each valid during the call. */
MUST_CHECK enum err search_value_text(struct search *s, struct slice value,
                                      enum err (*put)(void *ctx, struct slice utf8), void *ctx);
/* Appends the text that a HEADER or ADDRESS key is compared with to search.mapped, in pieces of bounded size. Calls
 * added after each, which may consume from the buffer. */
MUST_CHECK enum err search_field_text(struct search *s, struct slice value, bool address, enum err (*added)(void *ctx),
                                      void *ctx);
/* Appends a range of the message's bytes. */
MUST_CHECK enum err search_read(const struct search *s, const struct search_message *m, uint32_t off, uint32_t n,
                                struct buf *out);

/* --- search_block.c --- */
/* Gives fn the header fields from off to end of the message, in blocks of whole fields. A field that is too long for a
 * block is cut over several, each of which begins with its name. fn ends the walk by *out_done. The block lies in
 * search.header, which fn must not change. */
typedef enum err (*search_block_fn)(void *ctx, struct slice block, bool *out_done);
MUST_CHECK enum err search_blocks(struct search *s, struct search_message *m, uint32_t off, uint32_t end,
                                  search_block_fn fn, void *ctx);

/* --- search_parts.c --- */
/* Decodes m->record as far as needed. */
MUST_CHECK enum err search_unpack(struct search *s, struct search_message *m, enum pack_need need);
/* Parses the message again if its record lacks parts. Then m->record has all parts that the parser tells apart. */
MUST_CHECK enum err search_load_parts(struct search *s, struct search_message *m);

/* --- search_text.c --- */
/* A pass over the texts of one zone of a message. */
struct search_pass {
    struct search *s;
    struct search_message *m;
    /* Called when search.mapped has new text, with SEARCH_TEXT_END behind each. It consumes what it needs no more. */
    enum err (*take)(struct search_pass *p);
    bool done;      /* set by take, to end the pass */
    bool addresses; /* address fields come once more, as ADDRESS compares them */
};
/* Goes on from search.at.pass. */
MUST_CHECK enum err search_pass_run(struct search_pass *p, enum text_zone zone);

/* --- search_scan.c --- */
/* One pass over the text of the message for all undecided text keys. Those that are found become YES. It stops as soon
 * as the program is decided. */
MUST_CHECK enum err search_scan(struct search *s, struct search_message *m);
