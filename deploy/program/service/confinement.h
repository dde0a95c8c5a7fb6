/* Confines a role, if confine.enabled is set; otherwise nothing here has an effect. Only the main thread calls these.
 */
#pragma once

#include "deploy/program/service/service.h"

/* Before the first thread. A part that the kernel lacks is logged and left out. argv: the whole command line.
 * ERR_NOMEM; ERR_IO: there is no monitor. */
MUST_CHECK enum err confinement_begin(const struct service *s, char **argv);
/* Once the role has started. */
void confinement_complete(void);
/* Whether a reload to this configuration needs a path that the process does not have. */
bool confinement_lacks_path(const struct config *fresh);
