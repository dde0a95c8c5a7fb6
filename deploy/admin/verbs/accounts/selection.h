/* The accounts that a command is about: (ADDRESS | DOMAIN | --all | --file FILE). */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/migration.pb-c.h"

// clang-format off
#define SELECTION_PARAMS \
    {"who", PARAM_WORD, PARAM_OPTIONAL_SUBJECT, "Address of one user, or a domain to select all its users.", \
     .label = "ADDRESS|DOMAIN", .excludes = "all|file"}, \
    {"all", PARAM_FLAG, PARAM_OPTION, "Select the accounts of all domains.", .excludes = "file"}, \
    {"file", PARAM_INPUT, PARAM_OPTION, "File that lists the users and domains to select, one per line.", \
     .label = "FILE"}
// clang-format on
#define SELECTION_USAGE "(ADDRESS | DOMAIN | --all | --file FILE)"

struct selected_account {
    const char *name;
    struct shard_id shard;
    struct account_id id; /* 0: a file names it, but there is no such user */
    Pb__Remote state;     /* when it was selected */
    bool named;           /* by its address, not by its domain */
};

struct selection {
    struct selected_account *accounts; /* each once, in the order of their names */
    size_t n;
    struct arena arena;
};

/* Which accounts of a domain are meant. */
typedef bool (*selection_filter)(const Pb__Remote *state);
bool selection_is_remote(const Pb__Remote *state);
bool selection_is_switched(const Pb__Remote *state);
bool selection_has_source(const Pb__Remote *state);

/* By the verb's parameters; without any of them, of all domains. Resets the verb's arena, and reports its failure. */
MUST_CHECK enum err selection_read(struct verb *v, selection_filter filter, struct selection *out);
/* Selects accounts like selection_read, but reads only the directory and leaves the accounts' states empty. */
MUST_CHECK enum err selection_read_names(struct verb *v, struct selection *out);
/* Works like selection_read_names for all users of these domains. The names must not be stored in the verb's arena. */
MUST_CHECK enum err selection_read_domains(struct verb *v, struct verb_texts domains, struct selection *out);
/* Takes a zeroed one too. */
void selection_fini(struct selection *s);
bool selection_is_given(const struct verb *v);
/* By the name as it is stored. NULL: it is not selected. */
struct selected_account *selection_find(const struct selection *s, const char *name);
