/* Simple rules as the text of a Sieve script, and back. It does no I/O.
 *
 * Comments hold each rule's parts, and its code follows them. A text counts as rules only if these comments give
 * exactly that text again. So an edited script is never taken for rules, and rules never do more than they show.
 * Stored scripts depend on each byte that is written here: other code for the same rule needs another first line.
 *
 * Format 2 adds exact addresses, and the second spelling of internationalised domains. Format 3 adds the second
 * spelling of a display name. Each script has the lowest format that its rules need, so that an earlier release still
 * recognises as many scripts as possible. */
#pragma once

#include "proto/base/phrase.h"
#include "proto/mail/namespace.h"

#define RULES_MAX 100
#define RULE_PART_BYTES_MAX 500
#define RULE_YES "yes"

enum rule_part {
    RULE_NAME,
    RULE_FROM,    /* the conditions: texts that a header field contains */
    RULE_FROM_IS, /* This and RULE_TO_IS are whole addresses, or "@domain". */
    RULE_TO,
    RULE_TO_IS,
    RULE_SUBJECT,
    RULE_LIST,
    RULE_FOLDER, /* the actions. This is a stored name */
    RULE_FORWARD,
    RULE_TRASH, /* from here on a part is RULE_YES, or absent */
    RULE_READ,
    RULE_FLAG,
    RULE_ANY, /* one condition is enough */
    RULE_ENABLED,
    RULE_PARTS,
};

/* In comments, parameters and results. */
extern const char *const rule_part_names[RULE_PARTS];

static inline bool rule_part_is_bool(enum rule_part part)
{
    return part >= RULE_TRASH;
}

struct rule {
    const char *parts[RULE_PARTS]; /* NULL: absent */
};

struct rules {
    struct rule list[RULES_MAX];
    size_t n;
    unsigned format_max; /* The highest format that the script may have. 0 means any. */
};

/* Why the rule cannot be written, and the part at fault; NULL if it can. */
const struct phrase *rule_problem(const struct rule *rule, enum rule_part *out_part);
/* The index of the rule with this name, or the number of rules. */
size_t rules_find(const struct rules *rules, const char *name);

/* Appends the script of rules that have no problem. ns: that of its owner. ERR_UNSUPPORTED: a rule has an exact
 * address, which format 1 cannot express. */
MUST_CHECK enum err rule_script_write(const struct rules *rules, struct folder_namespace ns, struct buf *out);
/* The parts lie in the arena. ERR_INVAL: rule_script_write has not made this text. */
MUST_CHECK enum err rule_script_read(struct slice text, struct arena *arena, struct rules *out);
