/* A user's simple rules: finds their script among the user's, and changes it. The verbs have the parameter `address`.
 */
#pragma once

#include "deploy/admin/verbs/sieve/rule_script.h"
#include "deploy/admin/verbs/sieve/sieve.h"

/* It points into the arena. */
struct verb_rules {
    struct rules rules;
    struct verb_scripts scripts;      /* all of the user */
    const struct script_info *own;    /* the one that holds the rules; NULL: there is none yet */
    const struct script_info *active; /* NULL: none is */
    struct slice text;                /* of `own` */
    bool activate;                    /* an edit sets it to make the rules the active script */
};

/* As verb_sieve_open, for users only. */
MUST_CHECK enum err verb_rules_open(struct verb *v, struct verb_sieve *out);
MUST_CHECK enum err verb_rules_read(struct verb_sieve *s, struct verb_rules *out);
/* For an ETag. All rules have one, since their order counts. */
uint64_t verb_rules_version(const struct verb_rules *r);
/* The name of the active script, unless that holds the rules; or NULL. */
const char *verb_rules_other_script(const struct verb_rules *r);

/* It checks the precondition, and leaves its words for the audit log in `s`. */
typedef enum err (*verb_rules_edit)(struct verb_sieve *s, struct verb_rules *io);
/* Runs a verb: reads, edits and writes, and gives verb_rules_fields. It begins again if another writer has changed the
 * script, or which one is active. */
MUST_CHECK enum err verb_rules_change(struct verb *v, verb_rules_edit edit);
/* For the audit log. The conditions are private, and are left out. */
const char *verb_rule_words(struct verb *v, const struct rules *rules, size_t at);

/* Whether the user has a folder of this stored name that can hold mail. */
MUST_CHECK enum err verb_rules_folder_exists(struct verb_sieve *s, const char *name, bool *out);

extern const struct verb_cell verb_rules_fields[];
MUST_CHECK enum err verb_rules_give(struct verb_sieve *s, const struct verb_rules *r);

#define VERB_NO_RULE PHRASE("no_rule", "there is no such rule (see `pillarbox ctl rule list`)")
