/* For a `set` verb, which makes a thing or changes it, and for the verb that shows the thing.
 *
 *     TRY(verb_precondition(v, exists, version));
 *     if (verb_sets(v, "disabled")) { ... verb_number(v, "disabled") ... }
 *     ...
 *     verb_version(v, new_version);
 *
 * A version is a counter, or a hash of the members that can be set. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

enum verb_write_mode verb_write_mode(const struct verb *v);
/* Whether the member is to be written: it is given or cleared, or a PUT gives it its default. A PUT leaves a member
 * alone that its caller may not give. */
bool verb_sets(const struct verb *v, const char *name);
/* Before the first write. ERR_NOTFOUND, which it does not report: a PATCH of what does not exist. ERR_STALE, with the
 * code "precondition_failed": If-Match or If-None-Match does not hold. */
MUST_CHECK enum err verb_precondition(struct verb *v, bool exists, uint64_t version);
/* The version of what the result shows, for its ETag. */
void verb_version(struct verb *v, uint64_t version);
/* A version for a list of texts, and for the version of what goes before them. */
uint64_t verb_version_of_texts(uint64_t before, char *const *texts, size_t n);
/* The thing was made by this run. */
void verb_created(struct verb *v);
