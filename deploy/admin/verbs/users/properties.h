/* Reads, shows and writes the properties of a user, by their table. Users are named as they are stored. */
#pragma once

#include "deploy/admin/account_files/property.h"
#include "deploy/admin/verbs/verb.h"

/* The parameters and cells of the ordinary properties, for a descriptor; each with its comma. */
#define VERB_PROPERTY_PARAMS USER_PROPERTIES(VERB_PROPERTY_PARAM, PROPERTY_LEFT_OUT)
#define VERB_PROPERTY_CELLS USER_PROPERTIES(VERB_PROPERTY_CELL, PROPERTY_LEFT_OUT)

#define VERB_PROPERTY_CELL(id, name, type, who, help, ...) {name, CELL_##type, help},
#define VERB_PROPERTY_PARAM(id, name, type, who, text, ...)                                                            \
    {name, VERB_PARAM_OF_##type, .help = text " If omitted, the current value is kept.",                               \
     .role = SET_BY_##who == SET_BY_PROVIDER ? ROLE_PROVIDER : ROLE_UNSET},
#define VERB_PARAM_OF_BOOL PARAM_BOOL, PARAM_OPTION
#define VERB_PARAM_OF_NUMBER PARAM_NUMBER, PARAM_OPTION, .label = "N"
#define VERB_PARAM_OF_BYTES PARAM_BYTES, PARAM_OPTION | PARAM_STRICT, .label = "BYTES"
#define VERB_PARAM_OF_TEXT                                                                                             \
    PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED | PARAM_NULLABLE, .label = "TEXT", .check = verb_property_check
#define VERB_PARAM_OF_TEXTS                                                                                            \
    PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED | PARAM_NULLABLE | PARAM_REPEATED, .label = "TEXT",                      \
                                                                                 .check = verb_property_check

MUST_CHECK enum err verb_property_check(struct verb *v, const struct verb_param *param, const char *text,
                                        uint64_t *out);
/* The ordinary properties that the request has, which includes those that it clears. Fills in their values. */
unsigned verb_properties_take(const struct verb *v, struct property_value io[PROPERTY_N]);
/* As fields. Lines and tables have a setting only for the users who have it. */
void verb_properties_give(struct verb *v, unsigned set, const struct property_value values[PROPERTY_N]);

/* Fills in the settings among the set, in the arena. Each kind of setting takes one call. */
MUST_CHECK enum err verb_properties_read(struct verb *v, const char *user, unsigned set,
                                         struct property_value io[PROPERTY_N]);
/* Fills in all that `user set` can change. *out_version is that of an ETag. */
MUST_CHECK enum err verb_user_properties(struct verb *v, const char *user, const Pb__ReadAccountResult *row,
                                         struct property_value out[PROPERTY_N], uint64_t *out_version);

/* ERR_UNSUPPORTED: the cluster's level is too low for one of them. */
MUST_CHECK enum err verb_properties_require(struct verb *v, unsigned set);
/* Replaces those of the set that are PROPERTIES_REPLACED, each with a line in the audit log. Fails as
 * verb_setting_change does. */
MUST_CHECK enum err verb_properties_write(struct verb *v, const char *user, unsigned set,
                                          const struct property_value values[PROPERTY_N]);

/* What the person is called, in the arena. *out is NULL if the user has no name. */
MUST_CHECK enum err verb_display_name(struct verb *v, const char *user, const char **out);
