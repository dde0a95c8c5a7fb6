/* BODY[section]<partial> (RFC 3501, 6.4.5): parsed once, found in a message's record as a byte range, streamed from
 * storage. */
#pragma once

#include "frontend/imap/content/imap_fetch_item.h"
#include "proto/message/section_range.h"

/* Parts nest up to 100 levels deep, and in each a message may be a level more. */
#define IMAP_SECTION_DEPTH_MAX 202
/* BINARY reads this much, and twice the decoded bytes that it lacks, which is enough for usual mail. */
#define IMAP_BINARY_READ_BYTES_MIN ((uint32_t)16 * 1024)

enum imap_section_kind {
    IMAP_SECTION_ALL,
    IMAP_SECTION_HEADER,
    IMAP_SECTION_FIELDS,     /* HEADER.FIELDS */
    IMAP_SECTION_FIELDS_NOT, /* HEADER.FIELDS.NOT */
    IMAP_SECTION_TEXT,
    IMAP_SECTION_MIME
};

struct imap_section {
    uint32_t part[IMAP_SECTION_DEPTH_MAX];
    size_t n_part;
    enum imap_section_kind kind;
    struct slice *names; /* of fields */
    size_t n_names;
    bool is_binary; /* its partial counts decoded octets */
    bool partial;
    uint64_t from;
    uint64_t length;
};

/* "[" section "]" ["<" number64 "." nz-number64 ">"]; fills arg->section, label, columns and content. The label starts
 * with "BODY". */
bool imap_parse_section(struct imap_cursor *c, struct imap_fetch_arg *arg);
/* The same for the BINARY items; the label starts with `name`. As in Dovecot, "<" number64 ">" means all from there on.
 */
bool imap_parse_section_binary(struct imap_cursor *c, struct imap_fetch_arg *arg, const char *name);
/* A fixed section, for the RFC822 items: label is the item's name. */
bool imap_section_fixed(struct imap_cursor *c, struct imap_fetch_arg *arg, enum imap_section_kind kind);

/* Where the section lies in the message (for header fields: the header block they are in). ERR_NOTFOUND when the
 * message has no such part. */
MUST_CHECK enum err imap_section_find(const struct imap_section *sec, const struct msg_record *record,
                                      struct msg_range *out);
/* The part of `whole` that the partial asks for. */
struct msg_range imap_section_clip(const struct imap_section *sec, struct msg_range whole);
/* What storage should send with a message's row, so that the item needs no further call. It points into the section.
 * False: nothing. */
bool imap_section_ask(const struct imap_fetch_arg *arg, Pb__FetchSection *out);

/* Writes "label {n}" CRLF and the bytes, or "label NIL" when there is nothing such. */
void imap_section_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row);
