/* Evaluates DMARC (RFC 9989): whether SPF or DKIM passes in alignment with the author's domain, and that domain's
 * policy if not. dmarc_organisation and dmarc_record_parse come with this header. */
#pragma once

#include "frontend/verify/dmarc/dmarc_record.h"
#include "frontend/verify/dmarc/dmarc_walk.h"

/* Finds the author's domain, sends the first question, and does not wait. header: the fields, each with its CRLF.
 * whole: false when there are more of them, which makes the author ambiguous. */
void dmarc_begin(struct resolver *dns, struct slice header, bool whole, struct arena *arena, struct dmarc_result *out);
/* Completes v->dmarc by v->spf and v->dkim. Blocks in DNS. Only the result is left in the arena. Without memory the
 * verdict is TEMPERROR. A TEMPERROR that has found the record has the hardest policy that another try could end with.
 *
 * The resolver needs time of its own. If it shared a deadline with SPF or DKIM, a forger could use that up with slow
 * DNS of its own domain, and get TEMPERROR in place of FAIL. */
void dmarc_finish(struct resolver *dns, struct arena *arena, struct verdicts *v);
/* Another try could end in a failure for which something is asked. */
bool dmarc_is_undecided(const struct dmarc_result *r);
