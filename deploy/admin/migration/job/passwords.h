/* The users' own passwords at a source without a master user: the file of --passwords, with "NAME:PASSWORD" on each
 * line. They stay in this process. */
#pragma once

#include "proto/base/buf.h"

struct passwords {
    struct buf text;    /* the caller reads the file into it */
    struct buf entries; /* which point into it, sorted */
};

struct passwords passwords_make(void);
/* Wipes them. Takes a zeroed one too. */
void passwords_fini(struct passwords *p);
/* ERR_INVAL, with a reason that quotes no line. ERR_NOMEM. */
MUST_CHECK enum err passwords_parse(struct passwords *p, struct buf *why);
/* The name may have any case. Empty: there is none. */
struct slice passwords_find(const struct passwords *p, const char *name);
