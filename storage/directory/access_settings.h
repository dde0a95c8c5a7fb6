/* Reads the restrictions that apply to a user's logins. */
#pragma once

#include "proto/mail/access_rules.h"
#include "storage/directory/directory.h"

/* `user` is an address as it is stored. The result points into the arena. A user who does not exist has the rules of
 * the domain. */
MUST_CHECK enum err dir_access_rules(const struct store *s, const char *user, struct arena *a,
                                     struct access_rules *out);
/* Sets *out to whether the login is allowed. ERR_INVAL: the question is malformed. */
MUST_CHECK enum err dir_access_answer(const struct store *s, const Pb__AccessQuestion *q, protobuf_c_boolean *out);
/* Returns the two facts about a user's restrictions that a ResolvedTarget contains. */
MUST_CHECK enum err dir_access_summary(const struct store *s, const char *user, uint32_t *out_denied_protocols,
                                       bool *out_has_networks);
/* Sets *out to whether any user or domain has restrictions. After a thousand emptied settings, it assumes so. */
MUST_CHECK enum err dir_access_is_restricted(const struct store *s, bool *out);
