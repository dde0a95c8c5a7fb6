/* The text that a reader sees in HTML, as a stream of UTF-8. Tags, comments, scripts and style sheets are dropped, and
 * character references are replaced as the HTML Standard says (13.2.5). White space between words becomes one space, or
 * one CRLF where a tag such as <p> or <br> breaks the line. Any bytes are accepted, in any split. Errors are those of
 * the buf, whose limit must leave room for three times the input and 100 octets. */
#pragma once

#include "proto/base/buf.h"

enum msg_html_state {
    MSG_HTML_TEXT,
    MSG_HTML_REFERENCE,  /* behind "&" */
    MSG_HTML_NUMBER,     /* behind "&#" */
    MSG_HTML_OPENED,     /* behind "<" */
    MSG_HTML_NAME,       /* of a tag */
    MSG_HTML_ATTRIBUTES, /* the rest of a tag */
    MSG_HTML_QUOTED,     /* an attribute's value */
    MSG_HTML_COMMENT,
    MSG_HTML_HIDDEN, /* the content of <script> or <style> */
    MSG_HTML_STATES
};

enum msg_html_gap { MSG_HTML_NO_GAP, MSG_HTML_SPACE, MSG_HTML_BREAK };

/* It begins as all zeros, but for `for_preview`. */
struct msg_html {
    bool for_preview; /* lines within <blockquote> begin with ">"; <title>, <svg>, <template> and <xml> are dropped */
    size_t quotes;    /* how many <blockquote> are open; counted only for a preview */
    enum msg_html_state state;
    enum msg_html_gap gap; /* to be written before the next character */
    bool has_text;
    bool is_end_tag;
    uint8_t last;    /* in a tag: its last octet that is no white space, which in a value is the quote */
    uint32_t number; /* of a numeric reference */
    size_t matched;  /* digits of that; octets of what ends a comment or hidden content */
    size_t word_bytes;
    uint8_t word[32]; /* the name of the tag or the reference; "#" or "#x" before a number */
    uint8_t *to;      /* during a call: where the text is written */
};

MUST_CHECK enum err msg_html_feed(struct msg_html *html, struct slice in, struct buf *out);
MUST_CHECK enum err msg_html_finish(struct msg_html *html, struct buf *out);

struct msg_html_entity {
    const char *name;
    uint32_t code_points[2]; /* the second may be 0 */
};

/* The reference "&name;", or NULL. */
const struct msg_html_entity *msg_html_entity_find(struct slice name);
/* The longest of the references that need no ";" whose name the word begins with, or NULL. */
const struct msg_html_entity *msg_html_entity_find_legacy(struct slice word);
