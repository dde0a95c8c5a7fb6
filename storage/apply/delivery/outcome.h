/* Carries out what a recipient's Sieve scripts have decided (proto/schema/outcome.proto), in place of the one copy of a
 * delivery. All that can be wrong with an outcome is found when it is unpacked, whatever the account holds. So the
 * entry that first takes the mail refuses a bad one, and no handoff is refused for its outcome later. */
#pragma once

#include "proto/mail/outcome.h"
#include "storage/apply/context/op.h"

/* Unpacks the outcomes of a request, and checks them and those of its handoffs' recipients (outcome_check.c). *out has
 * an element for each of the request's own recipients: NULL for one without an outcome. ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err outcomes_unpack(struct op_context *ox, const Pb__OpDeliver *req, const Pb__Outcome ***out);
/* The same for one recipient that has an outcome. */
MUST_CHECK enum err outcome_unpack(struct arena *arena, const Pb__Recipient *r, uint32_t body_bytes,
                                   const Pb__Outcome **out);

/* The mails of this originator (NULL: of any) in an unpacked outcome, whichever way it is chosen. Returns their number.
 */
#define OUTCOME_ALL_MAILS_MAX (4 * OUTCOME_MAILS_MAX)
size_t outcome_mails_of(const Pb__Outcome *o, const char *originator, Pb__QueueMail *out[OUTCOME_ALL_MAILS_MAX]);

/* The recipient that takes the place of one whose post is refused. out may be r. ERR_INVAL. */
MUST_CHECK enum err outcome_fallback(struct arena *arena, const Pb__Recipient *r, Pb__Recipient *out);

/* Does all of an outcome, or refuses before anything is changed: ERR_QUOTA, ERR_LIMIT (a mailbox has no UIDs left). The
 * status gets the place of the first copy. For commit. */
MUST_CHECK enum err outcome_carry_out(struct op_context *ox, struct op_mail *mail, struct op_account *a,
                                      const Pb__Outcome *o, Pb__DeliverStatus *status);
/* Its first step (outcome_copies.c), and the only one that refuses. It is all that a post to a share does; a guest is
 * also refused with ERR_NOTFOUND and ERR_PERM. */
MUST_CHECK enum err outcome_store_copies(struct op_context *ox, struct op_mail *mail, struct op_account *a,
                                         const struct guest *guest, const Pb__Outcome *o, Pb__DeliverStatus *status);
/* Only tells whether that step would refuse. */
MUST_CHECK enum err outcome_check_copies(struct op_context *ox, struct op_account *a, const Pb__Outcome *o,
                                         uint32_t body_bytes);

/* For the leader, in a read snapshot: whether the outcome of a stored handoff's recipient would be refused now for its
 * quota. False if that cannot be told. */
bool outcome_lacks_room(const struct store *s, uint64_t now_ms, const Pb__Recipient *r, uint32_t body_bytes);
