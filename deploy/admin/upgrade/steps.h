/* The steps of an upgrade from the last release. */
#pragma once

#include "deploy/admin/upgrade/site.h"

struct upgrade_step {
    const char *id; /* never changes */
    bool required;  /* Without the step, mail or backups stop. Otherwise it is a change to review. */
    unsigned parts; /* The step is examined if the site has at least one of these parts (enum site_part). */
    /* Adds the affected keys, domains, tokens or processes. The step is needed if there are any. */
    enum err (*find)(struct site *s, struct site_names *affected);
    const char *summary;
    const char *action;
};

/* Required steps come first. The table ends with a row without an id. */
extern const struct upgrade_step upgrade_steps[];

/* --- steps_directory.c --- */

MUST_CHECK enum err steps_domains_without_dmarc(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_journals_without_junk(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_tokens_that_move(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_tokens_beyond_creators(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_tokens_without_creator(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_unmarked_teams(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_domains_with_short_ids(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_tenants(struct site *s, struct site_names *affected);
/* A customer is a tenant that has domains, or a domain without a tenant. */
MUST_CHECK enum err steps_has_several_customers(struct site *s, bool *out);

/* --- steps_references.c --- */

MUST_CHECK enum err steps_left_memberships(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_domains_that_forward(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_catch_alls(struct site *s, struct site_names *affected);
MUST_CHECK enum err steps_left_send_rights(struct site *s, struct site_names *affected);
