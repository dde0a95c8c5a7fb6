/* The parts of one message as they are found, in document order, and the text fragments of their structure. There are
 * two limits: the number of parts, and the size of the record. If there is no room for a part's text, BODY and
 * BODYSTRUCTURE leave the part out, but the table still has it, so that part numbers and offsets are right. */
#pragma once

#include "proto/message/content.h"
#include "proto/message/envelope.h"
#include "proto/message/outline.h"

struct msg_span {
    uint32_t off;
    uint32_t n;
};

enum msg_told {
    MSG_UNTOLD,
    MSG_TOLD_AS_BYTES, /* as application/octet-stream, without its parameters and parts */
    MSG_TOLD_ALONE,    /* without its parts */
    MSG_TOLD,
};

struct msg_node {
    uint32_t parent;
    uint32_t header_off;
    uint32_t body_off;
    uint32_t body_bytes;
    uint32_t body_lines;
    uint32_t lines_before; /* lines of the message in front of the body */
    uint32_t preamble_end; /* of a multipart; 0: no delimiter has come */
    uint32_t epilogue_off; /* 0: no close-delimiter has come */
    uint16_t charset_off;  /* in msg_tree.charsets: a length byte and the name */
    uint8_t blank_bytes;   /* of the empty line that ends the header; 0: there is none */
    uint8_t kind;          /* enum msg_part_kind */
    uint8_t encoding;      /* enum msg_encoding */
    uint8_t family;        /* enum msg_family */
    uint8_t view;          /* enum msg_view_kind, in an outline */
    bool is_text;
    bool is_html;
    bool has_child;
    uint8_t told;         /* enum msg_told */
    struct msg_span head; /* in msg_tree.text; see content.h */
    struct msg_span envelope;
    struct msg_span ext;
};

/* Bytes that a part without parameters takes in the record's texts at most. */
#define MSG_PART_BYTES_MIN 288
/* The strings that are under construction while a header is read. */
#define MSG_TREE_TEXTS 7

struct msg_tree {
    struct msg_node *nodes;
    uint32_t n;
    uint32_t cap;
    uint32_t parts_max;
    size_t left_bytes; /* of the record, for texts */
    struct buf text;
    struct buf charsets;
    const struct msg_limits *limits;
    bool outline; /* there will be no record: a part's only text is its head, which is "type/subtype" */
    bool has_attachment;
    bool cut;       /* the texts lack something */
    bool parts_cut; /* the table lacks something: one part stands for several, or a part has lost its charset */
    struct msg_address address; /* scratch */
    struct msg_text scratch[2];
};

/* texts: memory for MSG_TREE_TEXTS strings of limits->string_bytes_max, the caller's. */
void msg_tree_init(struct msg_tree *t, const struct msg_limits *limits, uint8_t *texts);
void msg_tree_fini(struct msg_tree *t);
/* Keeps the memory. */

/* Whether there is room for a further part. Each of the `open` containers may still need one: its only part, or the
 * part that holds its rest. */
static inline bool msg_tree_has_room(const struct msg_tree *t, uint32_t open)
{
    return t->n + open < t->parts_max;
}
MUST_CHECK enum err msg_tree_add(struct msg_tree *t, uint32_t parent, uint32_t header_off, uint32_t *out_index);
/* The part (without a header) is what is left of a multipart past the limit of parts. */
MUST_CHECK enum err msg_tree_describe_rest(struct msg_tree *t, uint32_t index);
/* The header of the part is complete: fills in its kind and fragments. out_content is valid until the next call of any
 * function. may_nest: a container is allowed here. */
MUST_CHECK enum err msg_tree_describe(struct msg_tree *t, uint32_t index, const struct msg_fields *f, bool may_nest,
                                      struct msg_content *out_content);
/* The part ends: a multipart without a child gets an empty one, as the grammar wants (and as Dovecot does). */
MUST_CHECK enum err msg_tree_close(struct msg_tree *t, uint32_t index, uint32_t end, uint32_t lines);
/* ENVELOPE of a header, kept in t->text. Also says whether something was left out. */
MUST_CHECK enum err msg_tree_envelope(struct msg_tree *t, const struct msg_fields *f, size_t bytes_max,
                                      struct msg_span *out, bool *out_cut);
/* The same for the header of the message inside the MSG_PART_MESSAGE `index`. It takes room from the record. */
MUST_CHECK enum err msg_tree_nested_envelope(struct msg_tree *t, uint32_t index, const struct msg_fields *f);
/* body-type of RFC 3501: BODY, or with extension data BODYSTRUCTURE. */
void msg_tree_write(const struct msg_tree *t, bool extended, struct msg_out *o);
/* Of a complete tree that has `outline` set. */
MUST_CHECK enum err msg_tree_outline(const struct msg_tree *t, struct arena *arena, struct msg_outline *out);
