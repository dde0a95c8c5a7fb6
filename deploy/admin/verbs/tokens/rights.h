/* The rights that a caller gives to a new token, sign-in link or administrator: their parameters, their cells, and the
 * rule that nobody gives more than they have. */
#pragma once

#include "deploy/admin/verbs/tokens/token.h"

#define VERB_SCOPE_PARAMS                                                                                              \
    {"scope", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED | PARAM_NULLABLE,                                              \
     "The tenant, domain or user that the role is limited to. Applies only to the roles `tenant`, `domain` and "       \
     "`user`."},                                                                                                       \
        {"domain_moves", PARAM_BOOL, PARAM_OPTION,                                                                     \
         "Whether the token or administrator may move domains and accounts to another owner. A provider may not by "   \
         "default. An operator may by default, if the caller may."},                                                   \
    {                                                                                                                  \
        "read_only", PARAM_FLAG, PARAM_OPTION, "Allow only reading, and no changes."                                   \
    }

#define VERB_DOMAIN_MOVES_HELP                                                                                         \
    "Whether the token or administrator may move domains and accounts to another owner. If false, such moves are "     \
    "refused whatever the role."
#define VERB_RIGHTS_CELLS                                                                                              \
    {"role", CELL_TEXT, "Role of the token or administrator, which determines the permitted operations."},             \
        {"scope", CELL_TEXT, "The tenant, domain or user that the role is limited to, if the role has a scope."},      \
        {"read_only", CELL_BOOL, "Whether the token or administrator can only read, and cannot make changes.",         \
         .before = "\tread_only="},                                                                                    \
        {"networks", CELL_TEXTS, "Networks from which access is allowed. An empty list allows access from anywhere.",  \
         .before = "\tnetworks=", .between = ","},                                                                     \
        {"created", CELL_TIME, "Time at which the token was created or the administrator was given the role.",         \
         .before = "\tcreated="},                                                                                      \
        {"expires", CELL_TIME,                                                                                         \
         "Time at which the token or the administrator's role expires. Has no value if it never expires.",             \
         .before = "\texpires="},                                                                                      \
    {                                                                                                                  \
        "domain_moves", CELL_BOOL, VERB_DOMAIN_MOVES_HELP, .only = FORM_LINES | FORM_JSON | FORM_DATA,                 \
                                                           .before = "\tdomain_moves="                                 \
    }
#define VERB_RIGHTS_VALUES 7

/* Fills role, scope, read_only and domain_moves from the parameters of these names, and `name` with the caller's login.
 * It gets the caller's networks and lifetime. Reports its failure: ERR_PERM if it would be stronger than the caller. */
MUST_CHECK enum err verb_rights_take(struct verb *v, Pb__Token *io);
/* Narrows them by the parameters `networks` and `expires`. The same. */
MUST_CHECK enum err verb_rights_narrow(struct verb *v, Pb__Token *io);
/* Writes it, unless the caller has lost its own rights meanwhile. */
MUST_CHECK enum err verb_rights_give(struct verb *v, Pb__Token *t, struct token_secret *out);

/* The values of VERB_RIGHTS_CELLS. */
MUST_CHECK enum err verb_rights_values(struct verb *v, const Pb__Token *t, struct verb_value out[VERB_RIGHTS_VALUES]);
/* The value of a cell that may have none. */
struct verb_value verb_text_value(const char *name, const char *text);
