/* The tag lists of signatures, seals and key records (RFC 6376, 3.2). Pure. */
#pragma once

#include "proto/base/buf.h"

#define DKIM_TAGS_MAX 32           /* a signature has 14 that are defined */
#define DKIM_BASE64_BYTES_MAX 1536 /* of digits; an RSA key of 8,192 bits has 1,416 */

struct dkim_tag {
    struct slice name;
    struct slice value; /* with the white space around it */
};

struct dkim_tags {
    struct dkim_tag list[DKIM_TAGS_MAX];
    size_t n;
};

/* False: the text is no tag list, or has a tag twice. The tags before the fault are there all the same. */
bool dkim_tags_parse(struct slice text, struct dkim_tags *out);
/* NULL when there is none. */
const struct dkim_tag *dkim_tags_find(const struct dkim_tags *tags, const char *name);
/* The value without the white space around it, or `otherwise` when there is no such tag. */
struct slice dkim_tags_get(const struct dkim_tags *tags, const char *name, const char *otherwise);

/* Takes the first item away from a list with colons between its items. False: there is none. */
bool dkim_list_take(struct slice *rest, struct slice *out);
/* Without regard to case. */
bool dkim_list_has(struct slice list, const char *item);

/* Appends the bytes of base64 that may have white space anywhere and may lack its padding. ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err dkim_base64_decode(struct slice text, struct buf *out);
