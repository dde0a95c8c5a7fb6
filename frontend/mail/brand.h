/* A brand in the mail that the server writes. `brand` may be NULL, and its fields empty. All functions append, and fail
 * as the buffer does. Pure. */
#pragma once

#include "proto/base/buf.h"
#include "proto/schema/setting.pb-c.h"

static inline bool brand_has_name(const Pb__Brand *brand)
{
    return brand != NULL && brand->name[0] != '\0';
}

/* "From:" and the brand's name, or else `otherwise`, which needs no quotes. The caller goes on with " <address>". */
MUST_CHECK enum err brand_put_from(struct buf *out, const Pb__Brand *brand, const char *otherwise);
/* Ends a text in UTF-8 with a signature of the name and the links. Lines end with CRLF. Without these it is empty. */
MUST_CHECK enum err brand_put_signature(struct buf *out, const Pb__Brand *brand);
