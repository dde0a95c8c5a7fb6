/* The limits that apply to a subject, where each is set, and how much of it is used. */
#pragma once

#include "deploy/admin/verbs/sending/limit.h"

struct verb_limit_row {
    const char *scope; /* "each" or "total" */
    enum limit_kind kind;
    const uint32_t *used; /* NULL: not counted */
    const uint32_t *max;  /* NULL: as the frontends are configured */
    const char *set_by;
};

/* It points into the arena. */
struct verb_limit_use {
    const char *held;                            /* why the user's account is held, or "" */
    const struct phrase *held_phrase;            /* May be NULL. */
    struct verb_limit_row rows[4 * LIMIT_KINDS]; /* each user's, and the totals of the three layers */
    size_t n_rows;
};

extern const struct verb_cell verb_limit_cells[];

MUST_CHECK enum err verb_limit_use_read(struct verb *v, const struct verb_setting_owner *subject,
                                        struct verb_limit_use *out);
/* The limits that apply where none is set. The caller's configuration stands for that of the frontends. */
MUST_CHECK enum err verb_limit_defaults(struct verb *v, uint64_t out[LIMIT_KINDS]);
/* Sets *out to the reason why the tenant's outgoing mail is on hold, or to "" if it is not. Only the tenant's
 * administrators and stronger roles get the provider's own words. */
MUST_CHECK enum err verb_tenant_hold_reason(struct verb *v, uint64_t tenant, const char **out);
#define VERB_TENANT_HELD_HELP "Reason why the outgoing mail of the whole tenant is on hold. Has no value if it is not."
/* Gives the field "held" and the list "limits". */
void verb_limit_use_give(struct verb *v, const struct verb_limit_use *use);
/* A row's numbers for people: "-", "none" and "default" where there is none. */
const char *verb_limit_used_text(const struct verb_limit_row *row, char out[16]);
const char *verb_limit_max_text(const struct verb_limit_row *row, char out[16]);
