/* Resolves a recipient's address. Blocks in the directory, whose answers are cached. */
#pragma once

#include "frontend/backend/backend_caches.h"
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/syntax/smtp_path.h"

MUST_CHECK enum err smtp_lookup_domain(struct smtp_session *s, struct slice domain, bool *out_ours);

/* The targets of a RCPT, in the arena. An address elsewhere is its own target on submission, and has none on the other
 * ports. A relayed address is its own target, without an alias. An SRS address of ours has the targets of the
 * sender that it stands for, and *out_srs_sender becomes that sender, in the transaction's arena. ERR_AUTH: we did not
 * make the SRS address, or it is too old. The address of a private forward also has the forward's owner as a target,
 * until smtp_srs_check decides between the two. */
MUST_CHECK enum err smtp_lookup_rcpt(struct smtp_session *s, const struct smtp_path *to, enum resolve_mode mode,
                                     struct arena *arena, const Pb__ReadResolveResult **out,
                                     const char **out_srs_sender);
/* The targets when the accounts' forwards are followed. */
const Pb__ReadResolveResult *smtp_lookup_follow(const struct smtp_session *s, const Pb__ReadResolveResult *r);
/* For a submission: sets `other_owner` in the remote targets that another customer has chosen. */
MUST_CHECK enum err smtp_lookup_mark_passed_on(struct smtp_session *s, const Pb__ReadResolveResult *r);

/* Returns the present targets of an accepted RCPT, with forwards followed. */
MUST_CHECK enum err smtp_lookup_again(struct smtp_session *s, const struct smtp_rcpt *rcpt, enum resolve_mode mode,
                                      struct arena *arena, const Pb__ReadResolveResult **out);
/* The name by which the directory has found the targets of a RCPT, in the arena. */
MUST_CHECK enum err smtp_lookup_name(struct smtp_session *s, const struct smtp_rcpt *rcpt, struct arena *arena,
                                     const char **out);

/* For the end of the data. ERR_NOTFOUND: since its RCPT, an address has passed from one of its accounts to somebody
 * else. */
MUST_CHECK enum err smtp_lookup_check_owners(struct smtp_session *s);
/* After storage has not found an account: whether the directory's leader knows none of these recipients either. r NULL:
 * all of the envelope. It renews the cache for the sender's next try. */
bool smtp_lookup_is_unknown(struct smtp_session *s, const struct smtp_rcpt *r);

size_t smtp_lookup_count_local(const Pb__ReadResolveResult *r);
/* Whether the address leads to the server of a relayed domain, and nowhere else. */
bool smtp_lookup_is_relayed(const Pb__ReadResolveResult *r);
/* If the address of an accepted RCPT is the provider's postmaster, sets *out to that postmaster's full address, and
 * otherwise to NULL. The provider's postmaster is smtp.postmaster, or the postmaster of the host name's domain. */
MUST_CHECK enum err smtp_lookup_providers_postmaster(struct smtp_session *s, const char *address, struct arena *arena,
                                                     const char **out);
