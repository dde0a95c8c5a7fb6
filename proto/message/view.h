/* The text of a part as its reader sees it: without its transfer encoding, in UTF-8, HTML without its markup, and
 * flowed lines joined. SEARCH, its index and Sieve all take it from here, and compare it in the form of canon.h. A
 * change of what comes out needs a new FORMAT in storage/text/text_version.c. */
#pragma once

#include "proto/message/flowed.h"
#include "proto/message/html.h"
#include "proto/message/message.h"

enum msg_view_kind {
    MSG_VIEW_NONE, /* the part is no text */
    MSG_VIEW_PLAIN,
    MSG_VIEW_FLOWED,
    MSG_VIEW_FLOWED_DELSP,
    MSG_VIEW_HTML
};

/* Of a leaf, by msg_part.is_text and the value of its first Content-Type. Texts are the types text, XHTML, and the
 * reports of delivery, of reading and of abuse. */
enum msg_view_kind msg_view_kind_of(bool is_text, struct slice content_type);
/* Whether message/SUBTYPE is a report in plain text. */
bool msg_view_is_report(struct slice subtype);

/* A record does not keep the kind. This is what its BODY says of all parts, so that few headers have to be read. */
struct msg_view_hints {
    bool flowed; /* a part of type text may be flowed */
    bool others; /* a part of another type may be a text */
};
struct msg_view_hints msg_view_hints_of(const struct msg_record *r);
/* The kind of a leaf of that record. False: it takes the part's Content-Type to tell. */
bool msg_view_kind_by_hints(struct msg_view_hints hints, const struct msg_part *part, enum msg_view_kind *out);

/* All zeros is a view that is closed. */
struct msg_view {
    enum msg_view_kind kind;
    struct msg_decoder *decoder;
    struct buf source; /* decoded, with its markup */
    struct msg_html html;
    struct msg_flowed flowed;
};

/* Encoding and charset are those of msg_decoder_new. MSG_VIEW_NONE is read as plain text. ERR_NOMEM. */
MUST_CHECK enum err msg_view_open(struct msg_view *v, enum msg_view_kind kind, enum msg_encoding encoding,
                                  const char *charset);
/* Takes the part's body in any split, and appends whole characters. The buf should have no limit. */
MUST_CHECK enum err msg_view_feed(struct msg_view *v, struct slice in, struct buf *out_utf8);
MUST_CHECK enum err msg_view_finish(struct msg_view *v, struct buf *out_utf8);
void msg_view_close(struct msg_view *v);
