/* The job of a storage node that looks for the proofs of pending domains (verbs/tenants/proofs.h). It works while the
 * node leads the directory and there are such domains, through the node's own socket, as ctl would. Frontends could
 * not do this: they may change no domain. */
#pragma once

#include "deploy/config/config.h"

struct node;
struct proof_watch;

/* The configuration and the node outlive it. */
MUST_CHECK enum err proof_watch_start(const struct config *c, const struct node *node, struct proof_watch **out);
/* Ends the calls that are under way. NULL is fine. */
void proof_watch_stop(struct proof_watch *w);
