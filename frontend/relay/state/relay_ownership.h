/* Which sites this relay owns. With each batch a storage node names the relays among which it divides the sites:
 * `owners` holds their ids, as uint64_t. A relay that reaches no mail server withdraws for a minute, so that others get
 * its sites. */
#pragma once

#include "frontend/relay/state/relay_site.h"

/* Whether the site belongs to another relay. */
bool relay_ownership_is_foreign(const struct relay *r, const struct buf *owners, uint64_t site);
/* Whether the relay takes no work from this node for now. */
bool relay_ownership_is_withdrawn(const struct relay *r, const struct buf *owners);
/* An attempt has reached a server, or has reached none. */
void relay_ownership_note_reached(struct relay *r);
void relay_ownership_note_unreached(struct relay_site *s, const char *why);
