/* Relayed domains: domains of ours whose addresses go on to another server unless they are users or aliases here. The
 * domain's setting RECIPIENTS says so. A list of the names that go on is spread by a hash over the setting's buckets,
 * so that it may have a few hundred thousand names and a look-up reads a few of them. */
#pragma once

#include "storage/directory/directory.h"

/* The bucket of the list that has this folded local part. Stored lists depend on it. */
uint32_t dir_relayed_bucket(struct slice name);
/* False if the next server could read another destination out of the folded local part: "a%b", "b!a", "a@b". */
bool dir_relayed_safe(struct slice name);

enum dir_relayed {
    DIR_RELAYED_NEVER,    /* the domain is not relayed, or the local part is not safe */
    DIR_RELAYED_UNLISTED, /* the domain's list lacks it */
    DIR_RELAYED_LISTED,   /* every list has postmaster */
    DIR_RELAYED_ALL,      /* the domain has no list */
};

/* For exactly this local part, as it was written. domain: as it is stored. */
MUST_CHECK enum err dir_relayed_get(const struct store *s, struct arena *a, struct slice domain, struct slice local,
                                    enum dir_relayed *out);
