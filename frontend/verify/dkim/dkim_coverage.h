/* Tells whether adding, changing or removing a header field could break a DKIM signature or an ARC set. The signatures
 * are not verified, and one that cannot be parsed is assumed to cover every field. Pure. */
#pragma once

#include "proto/base/slice.h"

/* Whether a field of this name lists the fields that it signs. */
bool dkim_is_signature_field(struct slice name);
/* Whether a field of this name is a DKIM signature or belongs to an ARC set. */
bool dkim_is_signing_field(struct slice name);
/* Whether the signature with this value covers the fields of that name, or their absence. */
bool dkim_signature_covers(struct slice value, struct slice name);
/* Whether any signature or ARC set in the header does. The time is linear in the header. */
bool dkim_header_covers(struct slice header, struct slice name);
