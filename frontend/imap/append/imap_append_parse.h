/* The grammar of the messages of APPEND and REPLACE (RFC 3502, 3516, 4469, 6855). Pure. Messages are streamed, so such
 * a command is parsed a line at a time: a line becomes a list of steps, and a literal's header can only be the last. */
#pragma once

#include "frontend/imap_syntax/imap_parse.h"

enum imap_append_step_kind {
    IMAP_APPEND_MESSAGE,     /* a message begins; the one before it is complete */
    IMAP_APPEND_TEXT,        /* a literal with octets of the message follows the line */
    IMAP_APPEND_URL,         /* octets of a stored message */
    IMAP_APPEND_URL_LITERAL, /* the same, but the URL is the literal that follows the line */
};

enum imap_literal_form {
    IMAP_LITERAL_PLAIN,  /* {n} */
    IMAP_LITERAL_BINARY, /* ~{n} */
    IMAP_LITERAL_UTF8,   /* UTF8 (~{n}) */
};

struct imap_append_step {
    enum imap_append_step_kind kind;
    struct imap_append_step *next;
    /* of a message */
    struct imap_flags flags;
    int64_t internal_s;
    bool has_internal_s; /* else now */
    bool catenates;      /* else it is the next step's literal alone */
    /* of a literal */
    enum imap_literal_form form;
    uint64_t bytes;
    bool sync;
    struct slice url; /* may point into the line */
};

/* Where the parser stands between two lines. */
struct imap_append_grammar {
    bool single; /* only one message may come */
    bool begun;
    bool in_catenate;
    bool in_utf8;
};

struct imap_append_args {
    char *mailbox;
    struct imap_append_grammar grammar;
    struct imap_append_step *steps; /* of the first line */
};

/* SP mailbox, and the rest of the first line. io: zero but for grammar.single. */
bool imap_parse_append(struct imap_cursor *c, struct imap_append_args *io);
/* The line behind a literal: with its line end if it ends in a literal's header, else without. It may have no step. */
bool imap_parse_append_line(struct imap_cursor *c, struct imap_append_grammar *g, struct imap_append_step **out);
