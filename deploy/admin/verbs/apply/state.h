/* A tenant's state in the form of `apply` (deploy/docs/operating/apply.md): as a document has it, or as the cluster
 * does. */
#pragma once

#include "deploy/admin/verbs/apply/nested.h"

enum state_kind {
    STATE_TENANT,
    STATE_DOMAIN,
    STATE_USER,
    STATE_ALIAS,
    STATE_IDENTITY,
    STATE_AUTOEXPUNGE,
    STATE_JOURNAL,
    STATE_KINDS
};

struct state_kind_def {
    const char *name;
    const char *list; /* the document's member; the tenant's entry is the rest of the document */
    const char *key;  /* the member that names an entry */
    const struct verb_def *set;
    const struct verb_def *remove;
};

extern const struct state_kind_def verb_state_kinds[STATE_KINDS];

/* It begins zeroed. */
struct verb_state {
    /* Objects that have each entry under its folded name. NULL: the document lacks the list. */
    json_t *entries[STATE_KINDS];
};

void verb_state_fini(struct verb_state *s);
/* For SCOPED. */
void verb_json_unref(json_t **value);

/* Returns true if the entries of this kind are settings, each of which is named after a user or a domain. */
static inline bool verb_state_is_setting(enum state_kind kind)
{
    return kind == STATE_AUTOEXPUNGE || kind == STATE_JOURNAL;
}

/* Returns STATE_USER or STATE_DOMAIN, depending on whom a setting with this name belongs to. */
enum state_kind verb_state_owner_kind(const char *name);
/* A name of that kind as `entries` have it, in the arena. ERR_INVAL. */
MUST_CHECK enum err verb_state_fold(struct verb *v, enum state_kind kind, const char *name, const char **out);
/* Only the document's outline is checked. Reports its failure. */
MUST_CHECK enum err verb_state_parse(struct verb *v, struct slice text, struct verb_state *io);
/* The tenant's name in a state that has one. */
const char *verb_state_tenant(const struct verb_state *s);

/* Reads what the cluster has, without passwords; of a tenant that does not exist, empty lists. Users' forwards are
 * among the aliases. Resets the arena. */
MUST_CHECK enum err verb_state_read(struct verb *v, const char *tenant, struct verb_state *io);
bool verb_state_is_forward(const json_t *alias);
/* A user whose making or removal was cut short has only its name. */
bool verb_state_is_only_name(enum state_kind kind, const json_t *present);
