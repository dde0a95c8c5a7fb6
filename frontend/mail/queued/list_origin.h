/* Carries what an SMTP session has verified about a message through the queue, to the relay that expands a large
 * list. Results are in the arena, and point into the arguments. The only error is ERR_NOMEM. */
#pragma once

#include "frontend/mail/submit_content.h"

/* Sets the signing domain, the verdicts and the seal of an initialised origin. */
MUST_CHECK enum err list_origin_save(const struct submit_content *content, const char *trusted_sealers,
                                     struct arena *arena, Pb__ListOrigin *io);

/* Sets the signing domain, the verdicts and the results of an initialised content. The verdicts suffice for lists of
 * senders, for dmarc_disposition_of and for sealing. */
MUST_CHECK enum err list_origin_restore(const Pb__ListOrigin *origin, struct slice header, struct arena *arena,
                                        struct submit_content *io);
