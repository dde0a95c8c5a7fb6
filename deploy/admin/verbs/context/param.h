/* The values of a verb's parameters. They were checked before `run` began, and last until it ends. A name that the
 * descriptor does not have is a programmer's error. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

/* Whether the request has it; `otherwise` does not count. This is the value of a flag. */
bool verb_given(const struct verb *v, const char *name);
/* Whether the request has the empty text for a PARAM_NULLABLE, which then counts as not given. */
bool verb_cleared(const struct verb *v, const char *name);
/* NULL if it has none. */
const char *verb_text(const struct verb *v, const char *name);
/* For a default that is not fixed, or that the parameter's check would refuse. */
const char *verb_text_or(const struct verb *v, const char *name, const char *otherwise);
/* Of a repeated parameter. The verb may change the array, but not the texts. */
struct verb_texts verb_texts(const struct verb *v, const char *name);
/* Of a number, size, duration, time or choice; 0 if it has none. */
uint64_t verb_number(const struct verb *v, const char *name);
/* The value of the parameter that the verb is about, or NULL. */
const char *verb_subject(const struct verb *v);
/* NULL: the verb has no such parameter. */
const struct verb_param *verb_param_find(const struct verb_def *def, const char *name);

/* Whether its argument has no text. */
static inline bool verb_param_is_flag(const struct verb_param *p)
{
    return p->type == PARAM_FLAG || p->type == PARAM_SECRET;
}

/* A parameter's name in JSON. */
static inline const char *verb_member_name(const struct verb_param *p)
{
    return p->member != NULL ? p->member : p->name;
}

/* These ask the caller, so a prompt comes only when the verb has got that far. */

/* The secret lies in the arena. Reports its failure. */
MUST_CHECK enum err verb_secret(struct verb *v, const char *name, struct slice *out);
/* Appends the bytes of an input. ERR_LIMIT: `out` is full. The reason goes to why, for verb_fail_coded. */
MUST_CHECK enum err verb_read(struct verb *v, const char *name, struct buf *out, struct buf *why);
/* What messages call an input: "stdin" for "-". */
const char *verb_input_label(const struct verb *v, const char *name);
/* The configuration of the server, for config_fini. Reports its failure. */
MUST_CHECK enum err verb_config(struct verb *v, struct config *out);

/* The check of a type, for a `check` that adds to it, and for texts that are parts of a value. p gives the name, the
 * type and its limits. Says what is wrong. */
MUST_CHECK enum err verb_type_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_number);

#define VERB_BAD_SIZE                                                                                                  \
    PHRASE("value.size", "a size must be a whole number of bytes, KiB, MiB, GiB or TiB, such as 5GiB or 1536MiB")

/* For verb_run: the first fills v->given from v->args, in the arena, and the second checks all. */
MUST_CHECK enum err verb_params_take(struct verb *v, struct arena *arena);
MUST_CHECK enum err verb_params_check(struct verb *v);
