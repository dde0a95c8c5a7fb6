/* Where mail to one of our SRS addresses goes (frontend/sign/srs.h). Only automatic mail may be passed on that way. */
#pragma once

#include "frontend/mail/policy/submit_config.h"

/* The two differ only at the address of a private forward, whose bounces go to the mailbox of its owner. */
enum submit_srs_mail { SUBMIT_SRS_BOUNCE, SUBMIT_SRS_REPLY };

/* Replaces an SRS address of ours, and the directory's answer for it, by those of the user who gets such mail. Both
 * stay as they are for any other address. Results are allocated in the arena. Blocks the fiber.
 * ERR_AUTH: we did not make it, it is too old, or the forward's owner is gone. Also fails as backend_call does. */
MUST_CHECK enum err submit_srs_follow(struct backend *b, enum submit_srs_mail mail, struct arena *arena,
                                      const char **io_address, const Pb__ReadResolveResult **io_r);

/* For a parcel that is about to leave: replaces the message's reverse-path, in the arena, if it must also name the
 * owner of private recipients, or if it is aligned with an unproven author (forgery.h). hostname: the relay's. Blocks
 * the fiber, and fails as backend_call does. */
MUST_CHECK enum err submit_srs_choose_sender(struct backend *b, const Pb__QueueParcel *parcel, const char *hostname,
                                             struct arena *arena, Pb__QueueMessage *io);
