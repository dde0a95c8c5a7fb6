/* Makes a verb's arguments from the members of a JSON object, and from the texts of a path or a query. It checks their
 * types; verb_run checks their values and the caller's rights.
 *
 * A secret or an input is the member's text itself, so nothing here names a file. null and [] clear a PARAM_NULLABLE,
 * and are refused for any other parameter. A flag that is false is not given. */
#pragma once

#include <jansson.h>

#include "deploy/admin/verbs/context/context.h"
#include "deploy/admin/verbs/context/param.h"

/* As the `member` of a PARAM_INPUT: it is the whole body of a request, whose query has the other parameters. */
#define VERB_WHOLE_BODY "."

/* It begins zeroed, with `def` and `arena` set. All that it keeps is copied to the arena. */
struct verb_binding {
    const struct verb_def *def;
    struct arena *arena;

    struct verb_arg *args; /* for verb_run */
    size_t n_args;
    size_t args_max;
    struct slice values[VERB_PARAMS_MAX]; /* the last of each parameter; p is NULL if it has none */

    /* After ERR_INVAL. */
    const char *field; /* the member at fault: "limits.users" */
    const struct phrase *problem;
    bool unknown; /* the verb has no such member */
};

/* The parameter with this name in JSON. NULL: there is none that a request may give. */
const struct verb_param *verb_member_find(const struct verb_def *def, const char *member);

/* These fail with ERR_INVAL, or with ERR_NOMEM if the arena is full. */

/* A value as a path or a query has it: a flag is "true", "false" or empty. A secret or an input is its bytes. */
MUST_CHECK enum err verb_bind_text(struct verb_binding *b, const struct verb_param *p, struct slice text);
/* All members of an object. One that is bound already must have the same text. */
MUST_CHECK enum err verb_bind_json(struct verb_binding *b, json_t *object);
/* Notes a problem that the caller has found. */
enum err verb_bind_fail(struct verb_binding *b, const char *field, const struct phrase *problem);

/* For `secret` and `read` of struct verb_caller. They refuse the request if it lacks the member. */
MUST_CHECK enum err verb_binding_secret(const struct verb_binding *b, struct verb *v, const struct verb_param *p,
                                        struct slice *out);
MUST_CHECK enum err verb_binding_read(const struct verb_binding *b, struct verb *v, const char *name, struct buf *out);
