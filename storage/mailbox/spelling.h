/* How an account spells a mailbox's name. A folder keeps the octets that it was made with, but programs write an accent
 * composed (NFC) or decomposed (NFD, as macOS does), and both must find the same folder. */
#pragma once

#include "storage/mailbox/tree.h"

/* Looks each component up by its octets, then in NFC, then in NFD, and gives the name with the components that exist
 * as they are stored. The others stay, and so does what is no name. In an account with a prefix "INBOX/A" is a
 * spelling of "A". *out is a view of `name`, or lies in the arena. Every replica gives the same answer. */
MUST_CHECK enum err spelling_find(const struct store *s, struct account_id a, struct slice name, struct arena *arena,
                                  struct slice *out);
/* A form that all spellings of a name share, for comparing. *out is `name` itself, or lies in the arena. */
MUST_CHECK enum err spelling_key(struct slice name, struct arena *arena, struct slice *out);
