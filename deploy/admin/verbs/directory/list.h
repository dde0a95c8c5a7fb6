/* The directory's lists: domains, accounts and aliases. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"

typedef enum err (*verb_item_visit)(struct verb *v, const Pb__DirectoryItem *item, void *user);

/* Reads one page into the arena. Each alias comes with all the targets that it had at one moment, which takes several
 * calls for a large list. ERR_STALE: such a list changed during each of many attempts. */
MUST_CHECK enum err verb_list_read(struct verb *v, Pb__ReadDirectoryList req, struct arena *arena,
                                   Pb__ReadDirectoryListResult **out);

/* Visits every item of the kind in a domain, or with "" in all. It does not check that the domain exists
 * (verb_domain_find does). The arena is reset between pages. */
MUST_CHECK enum err verb_list_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                                    verb_item_visit visit, void *user);
/* The same with `import_id` and `origin`. */
MUST_CHECK enum err verb_list_visit_imports(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                                            verb_item_visit visit, void *user);
