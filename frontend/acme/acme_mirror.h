/* Follows the directory's certificates. It lists settings in the order in which they were written, so a frontend asks
 * only for what is newer than all that it has. A removal leaves no entry there, but shows in the count. */
#pragma once

#include "frontend/acme/acme_state.h"

/* Reads what has changed in the directory, and gives the certificates to the TLS context. */
MUST_CHECK enum err acme_mirror_update(struct acme *a, struct acme_mirror *m);
/* The same for the host names of this process only. A name that storage refuses does not keep it from the others. */
MUST_CHECK enum err acme_mirror_update_own(struct acme *a);
/* NULL: there is none. A row lasts until the fiber blocks. */
struct acme_row *acme_mirror_find(const struct acme_mirror *m, const char *name);
void acme_mirror_fini(struct acme_mirror *m);
