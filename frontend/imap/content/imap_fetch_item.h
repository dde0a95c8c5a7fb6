/* FETCH items: one file each in fetch/, found by the build (imap_fetch_table). An item says which columns of storage it
 * wants (proto/mail/fetch_columns.h) and writes its name and value from a row; those with message content read it by
 * ranges and stream it (they may block). */
#pragma once

#include "frontend/imap/session/imap_view.h"
#include "frontend/imap_syntax/imap_out.h"
#include "frontend/imap_syntax/imap_parse.h"
#include "proto/mail/fetch_columns.h"

struct imap_section;
struct imap_session;

/* What storage says of one message; pointers lead into the page. What was not asked for is zero. */
struct imap_row {
    /* The message's value in each column, little-endian; NULL where the column was not asked for. Below are those that
     * the session may know better than storage, or that many need. */
    const uint8_t *values[FETCH_N_COLUMNS];
    uint32_t uid;
    uint32_t seq;
    uint64_t flags;
    const uint8_t *overflow; /* further keywords, NULL for none */
    uint64_t modseq;
    uint32_t size;
    uint32_t content_offset; /* in the message */
    bool recent;
    bool seen_now; /* this FETCH has set \Seen: FLAGS must be told */
    struct slice envelope;
    struct slice body;
    struct slice bodystructure;
    struct slice headers; /* empty when the record does not keep all of them */
    struct slice record;
    struct slice content; /* some octets of the message: those that the items need, if they fit */
    struct slice preview;
};

struct imap_fetch_item;

/* An item of a command, with its arguments. */
struct imap_fetch_arg {
    const struct imap_fetch_item *item;
    uint32_t columns; /* FETCH_COL_* */
    bool content;     /* reads the message's bytes */
    bool sets_seen;   /* unless the mailbox is read-only */
    struct imap_section *section;
    struct slice label; /* what the response calls it, e.g. BODY[1]<0> */
};

struct imap_fetch_run {
    struct imap_session *s;
    struct imap_out *out;
    const struct imap_view *view;
    const struct imap_row *row; /* whose response is being written, or NULL */
    bool lists_expunged;        /* an expunged message gets a response too, if only UID and FLAGS are asked for */
    bool expunged;              /* content of a message was gone */
    bool unknown_cte;           /* BINARY met a transfer encoding that it cannot undo */
    bool unreadable;            /* the item in hand could not be read, and has written nothing */
    enum err failed;            /* the first other reason why something is missing */
    uint64_t failed_ms;         /* spent on reads that failed */
    /* The message whose body was read last. Storage finds its content by these values if it is moved meanwhile. */
    struct {
        uint64_t mailbox, email;
        uint32_t uid, size;
    } last_read;
};

struct imap_fetch_item {
    const char *name;
    const char *capability; /* words for CAPABILITY, or NULL */
    uint32_t columns;
    bool condstore; /* asking for it enables CONDSTORE */
    /* After the name; may change the columns. NULL: no arguments. */
    bool (*parse)(struct imap_cursor *c, struct imap_fetch_arg *arg);
    /* Asked before \Seen is set and before the response begins. False: the message gets neither, and `run` has the
     * reason. NULL: always true. */
    bool (*answers)(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row);
    /* Writes "NAME value". */
    void (*format)(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row);
};

#define IMAP_FETCH_ITEM(item_name)                                                                                     \
    extern const struct imap_fetch_item imap_fetch_##item_name;                                                        \
    const struct imap_fetch_item imap_fetch_##item_name

extern const struct imap_fetch_item *const imap_fetch_table[];

/* NULL when there is no such item. */
const struct imap_fetch_item *imap_fetch_item_find(struct slice name);
