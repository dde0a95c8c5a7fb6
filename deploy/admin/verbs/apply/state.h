/* A tenant's state in the form of `apply` (deploy/docs/operating/apply.md): as a document has it, or as the cluster
 * does. */
#pragma once

#include "deploy/admin/verbs/apply/nested.h"
#include "proto/schema/setting.pb-c.h"

#define STATE_SETTING_LISTS 20
#define STATE_CLUSTER                                                                                                  \
    "*" /* The cluster's document has this as its `tenant`, and its defaults have it as their name.                    \
         */

enum state_kind {
    STATE_TENANT,
    STATE_DOMAIN,
    STATE_USER,
    STATE_ALIAS,
    STATE_IDENTITY,
    STATE_SETTINGS, /* The first of the kinds in state_settings.c. */
    STATE_KINDS = STATE_SETTINGS + STATE_SETTING_LISTS
};

struct state_kind_def {
    const char *name;
    const char *list; /* the document's member; the tenant's entry is the rest of the document */
    const char *key;  /* the member that names an entry */
    const struct verb_def *set;
    const struct verb_def *remove;

    /* Only the kinds from STATE_SETTINGS on have the following. The members are JSON objects, and may be NULL. */
    Pb__SettingKind setting;
    const char *set_members;    /* `set` gets these members in addition to the entry's. */
    const char *remove_members; /* `remove` gets these members. */
    const char *together;       /* If one of these members changes, `set` gets them all. "|" separates them. */
    enum verb_role role;        /* A weaker role can neither read nor change the list. */
    bool unlisted;              /* `tenant state` leaves the list out. */
    /* `set` replaces the whole setting, so it also gets the present members. A member that is null is left out. */
    bool replaces;
    /* If a setting has several entries, this member tells them apart, and an entry's name is "OWNER/PART". */
    const char *part;
    /* Returns true if the entry must be set, or removed, after the other settings. May be NULL. */
    bool (*is_late)(const json_t *entry, bool removes);
    /* Sets the entry's members from the stored setting. Returns ERR_NOTFOUND if the setting makes no entry. If the
     * kind has a `part`, `io` is instead an array that gets the members of each entry. */
    enum err (*describe)(struct verb *v, const struct state_kind_def *k, const Pb__Setting *setting, json_t *io);
    /* Adds the members that other settings store to all entries of a named kind. May be NULL. */
    enum err (*complete)(struct verb *v, json_t *entries);
};

const struct state_kind_def *verb_state_def(enum state_kind kind);

/* It begins zeroed. */
struct verb_state {
    /* Objects that have each entry under its folded name. NULL: the document lacks the list. */
    json_t *entries[STATE_KINDS];
};

void verb_state_fini(struct verb_state *s);
/* For SCOPED. */
void verb_json_unref(json_t **value);

/* Returns true if the entries of this kind are settings, each of which is named after its owner or by a word. */
static inline bool verb_state_is_setting(enum state_kind kind)
{
    return kind >= STATE_SETTINGS;
}

/* Returns true if the entries of this kind belong to the cluster and are named by a word, as routes are. */
bool verb_state_is_named(enum state_kind kind);
/* Returns STATE_USER or STATE_DOMAIN if a setting with this name belongs to one, and otherwise STATE_TENANT. */
enum state_kind verb_state_owner_kind(enum state_kind kind, const char *name);
/* A name of that kind as `entries` have it, in the arena. ERR_INVAL. */
MUST_CHECK enum err verb_state_fold(struct verb *v, enum state_kind kind, const char *name, const char **out);
/* Returns the entry's name as `entries` have it, in the arena. ERR_INVAL. */
MUST_CHECK enum err verb_state_entry_name(struct verb *v, enum state_kind kind, const json_t *entry, const char **out);
/* Returns the folded names in the member `domains` of an issuer or a master user, in the arena. It skips invalid names.
 * The entry may be NULL. */
MUST_CHECK enum err verb_state_domains(struct verb *v, const json_t *entry, struct verb_texts *out);
/* Only the document's outline is checked. Reports its failure. */
MUST_CHECK enum err verb_state_parse(struct verb *v, struct slice text, struct verb_state *io);
/* The tenant's name in a state that has one. */
const char *verb_state_tenant(const struct verb_state *s);
/* Returns true for the cluster's document, which has only settings. */
bool verb_state_is_cluster(const struct verb_state *s);

/* Reads what the cluster has. A tenant that does not exist has empty lists. Users' forwards are among the aliases. Of
 * the settings that `tenant state` leaves out, it reads those whose lists `wanted` has. Only those entries can contain
 * secrets. `wanted` may be NULL. Resets the arena. */
MUST_CHECK enum err verb_state_read(struct verb *v, const char *tenant, const struct verb_state *wanted,
                                    struct verb_state *io);
/* Adds the members that the verb `show` returns and the kind's `set` accepts to the entry. */
MUST_CHECK enum err verb_state_shown(struct verb *v, const struct state_kind_def *k, const struct verb_def *show,
                                     const char *name, json_t *io);
/* Returns NULL without memory. A text that is not UTF-8, which an earlier release may have stored, is left out. */
json_t *verb_state_texts(char *const *texts, size_t n);
bool verb_state_is_forward(const json_t *alias);
/* Returns false for a user's forward, and for a setting of the cluster that is not only this tenant's. */
bool verb_state_may_prune(const json_t *present);
/* A user whose making or removal was cut short has only its name. */
bool verb_state_is_only_name(enum state_kind kind, const json_t *present);
