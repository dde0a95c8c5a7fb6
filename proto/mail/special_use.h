/* The names that mail programs give to special folders (RFC 6154), and which of an account's folders serves a use.
 * Frontends and storage must choose alike. Paths are stored names. No I/O. */
#pragma once

#include <stdbool.h>

#include "proto/base/slice.h"
#include "proto/mail/flags.h"

/* The known names of a use, best first. Number 0 is the usual one, which a new account has. NULL: there are no more. */
const char *special_use_name(uint32_t use, size_t number);
/* The use of which the path is a known name: in any case, at the top or behind "INBOX/" or "INBOX.". */
uint32_t special_use_of_name(struct slice path);
/* Whether the folder holds what its user has deleted: it has the use \Trash, or none and a known name of that. */
bool special_use_is_trash(struct slice path, uint32_t use);

#define SPECIAL_RANK_USUAL 0u
#define SPECIAL_RANK_UNKNOWN 1000u
/* How well the path fits the use. Lower is better. */
unsigned special_use_rank(uint32_t use, struct slice path);

/* Chooses the folder for a use. One that has the use goes before one that only has a known name, and then the rank
 * decides. A folder below Trash never counts. Set `use`, and zero the rest. */
struct special_choice {
    uint32_t use;
    bool found;
    bool has_use; /* these two are of the best folder so far */
    unsigned rank;
    size_t trash_levels; /* of the Trash that the walk is in; 0: it is in none */
};

struct special_candidate {
    struct slice path;
    uint32_t use;
    bool noselect;
};

/* Takes each node of the account's tree, with its descendants directly behind it. True: it is the best so far. */
bool special_choice_offer(struct special_choice *c, struct special_candidate folder);
