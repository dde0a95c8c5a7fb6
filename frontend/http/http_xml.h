/* The little of XML that autoconfig and S3 need. Pure. Functions with a buf append to it, and also fail as it does. */
#pragma once

#include "proto/base/buf.h"

/* Writes text for an element or an attribute. ERR_INVAL: it has a control character, or is no UTF-8 that XML allows. */
MUST_CHECK enum err http_xml_escape(struct slice text, struct buf *out);
/* The text of the first element of this name, in any case and with any prefix. Only XML's own entities and numbers are
 * expanded. ERR_NOTFOUND; ERR_INVAL: it has another entity. */
MUST_CHECK enum err http_xml_text(struct slice document, const char *name, struct buf *out);
/* Appends the text with its references resolved. ERR_INVAL, ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err http_xml_unescape(struct slice text, struct buf *out);

struct http_xml_element {
    struct slice name;
    struct slice content; /* as it is written */
};

/* Takes the first element off the text, with the white space and comments around it. It must contain no element of its
 * own name. ERR_INVAL: the text does not begin with a complete element. */
MUST_CHECK enum err http_xml_next(struct slice *io_text, struct http_xml_element *out);
/* The content of the first child of this name; empty when there is none. */
struct slice http_xml_child(struct slice content, const char *name);
