/* The domains that a search for a message covers, and those of the same customer that it leaves out. */
#pragma once

#include "deploy/admin/verbs/verb.h"

struct expunge_domains {
    struct arena arena;
    struct buf searched; /* An array of names. */
    struct buf others;   /* An array of the names of the customer's other domains that have users. */
    size_t n_hidden;     /* The number of further such domains, whose names the caller may not see. */
    bool leads_outside;  /* The domain is an alias of a domain outside the caller's scope. */
};

/* Reads the domains of the parameter `tenant`, or else the subject's domain and those that it is an alias of. It resets
 * the verb's arena, and reports its failure. */
MUST_CHECK enum err expunge_domains_read(struct verb *v, struct expunge_domains *out);
/* It also accepts a zeroed structure. */
void expunge_domains_fini(struct expunge_domains *d);
/* Returns the names of `searched` or `others`. */
struct verb_texts expunge_domains_names(const struct buf *names);
