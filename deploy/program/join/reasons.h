/* Tells the operator what a node waits for: one log line for each change, systemd's status, and the body of /readyz. */
#pragma once

#include "deploy/admin/survey/survey.h"
#include "deploy/program/join/plan.h"

struct reasons {
    struct join_step told;
    const char *text; /* atomic; NULL: there is nothing to tell */
};

/* For a step JOIN_WAIT or JOIN_SERVE that came of the survey. */
void reasons_tell(struct reasons *r, const struct join_step *step, const struct survey *s);
/* Appends a line, if there is a reason. Any thread. */
void reasons_note(const struct reasons *r, struct buf *out);
