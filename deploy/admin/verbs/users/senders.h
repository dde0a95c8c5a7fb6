/* A user's lists of senders. An entry stands in one of them at most. */
#pragma once

#include "deploy/admin/verbs/directory/set.h"

struct verb_senders {
    struct verb_set blocked, allowed;
};

/* user: as it is stored. Both lists are empty if there are none. */
MUST_CHECK enum err verb_senders_get(struct verb *v, const char *user, struct verb_senders *out);

/* Changes the lists by what a verb was given. */
typedef enum err (*verb_senders_edit)(struct verb *v, const struct verb_senders *given, struct verb_senders *io);
/* Puts the given entries on their lists, and takes them off the other ones. */
MUST_CHECK enum err verb_senders_put(struct verb *v, const struct verb_senders *given, struct verb_senders *io);
/* Adds only those that neither list has. */
MUST_CHECK enum err verb_senders_add_new(struct verb *v, const struct verb_senders *given, struct verb_senders *io);
/* Nothing is written if nothing changes. Fails as verb_setting_change does. */
MUST_CHECK enum err verb_senders_change(struct verb *v, const char *user, verb_senders_edit edit,
                                        const struct verb_senders *given);

/* --- for `sender show`, `set` and `clear` --- */

extern const struct verb_cell verb_senders_fields[];
uint64_t verb_senders_version(const struct verb_senders *lists);
/* Gives the fields and the version. */
void verb_senders_give(struct verb *v, const struct verb_senders *lists);

/* --- for `sender allow`, `block` and `remove` --- */

extern const struct verb_param verb_senders_params[];
#define VERB_SENDERS_TOO_LARGE                                                                                         \
    {                                                                                                                  \
        ERR_LIMIT, PHRASE("senders.large", "a user's lists of senders must not exceed 64 KiB; nothing was changed")    \
    }

struct verb_senders_kind {
    verb_senders_edit edit;
    bool allows; /* the entries are given as allowed ones, not as blocked ones */
    bool removes;
};

MUST_CHECK enum err verb_senders_run(struct verb *v, const struct verb_senders_kind *kind);
