/* Checks a signature that was read against the body and against its key in DNS (RFC 6376, 3.6.1, 6.1.2 and 6.1.3). A
 * signature that has its verdict already is left as it is. Without memory the verdict is TEMPERROR. */
#pragma once

#include "frontend/verify/dkim/dkim_signature.h"
#include "frontend/verify/resolver.h"

/* Asks for the key, and does not wait. */
void dkim_check_prefetch(const struct dkim_signature *s, struct resolver *dns);
/* bodies: by form; that of the signature is finished. Blocks in DNS. */
void dkim_check_message(struct dkim_signature *s, const struct dkim_body bodies[DKIM_FORMS], struct resolver *dns,
                        int64_t now_s);
/* For a seal, which covers no body. Blocks in DNS. */
void dkim_check_header(struct dkim_signature *s, struct resolver *dns);
