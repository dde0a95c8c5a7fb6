/* The little of XML that settings need. Pure. Both functions append, and also fail as a buf does. */
#pragma once

#include "proto/base/buf.h"

/* Writes text for an element or an attribute. ERR_INVAL: it has a control character, or is no UTF-8 that XML allows. */
MUST_CHECK enum err autoconfig_xml_escape(struct slice text, struct buf *out);
/* The text of the first element of this name, in any case and with any prefix. Only XML's own entities and numbers are
 * expanded. ERR_NOTFOUND; ERR_INVAL: it has another entity. */
MUST_CHECK enum err autoconfig_xml_text(struct slice document, const char *name, struct buf *out);
