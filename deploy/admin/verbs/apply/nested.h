/* Runs a verb from within another one, with the same caller's rights and on the same connection. */
#pragma once

#include <jansson.h>

#include "deploy/admin/verbs/verb.h"

struct verb_nested {
    const struct verb_def *def;
    const char *subject; /* The value of its subject, if any. "*" omits an optional subject. */
    json_t *members;     /* the other parameters, as a PATCH has them; may be NULL */
    bool only_new;       /* as If-None-Match: * */
    bool dry;            /* it is stopped at its first write, and its warnings are dropped */
    struct buf *result;  /* gets the result as JSON; may be NULL */
    const char *name;    /* of the command, in the audit log */
    struct verb_declarations declarations;
};

struct verb_nested_end {
    bool writes; /* it has come to a write */

    /* After a failure. */
    const char *code; /* may be NULL */
    char member[128]; /* at fault; may be empty */
    struct phrase_buf why;
};

/* Whether verb_nested_run runs this one. */
bool verb_is_nested(const struct verb *v);

/* Returns the verb's error, and leaves it to the caller to report it. Any of verb_parallel's threads may call it. */
MUST_CHECK enum err verb_nested_run(struct verb *v, const struct verb_nested *n, struct verb_nested_end *out);
