/* Where mail to one of our SRS addresses goes (frontend/sign/srs.h). Only automatic mail may be passed on that way. */
#pragma once

#include "frontend/mail/submit_config.h"

/* Replaces an SRS address of ours, and the directory's answer for it, by those of the sender that it stands for. Both
 * stay as they are for any other address. Results lie in the arena. Blocks the fiber.
 * ERR_AUTH: we did not make it, or it is too old. Also fails as backend_call does. */
MUST_CHECK enum err submit_srs_follow(struct backend *b, struct arena *arena, const char **io_address,
                                      const Pb__ReadResolveResult **io_r);
