/* The directory's lists: domains, accounts and aliases. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"

typedef enum err (*verb_item_visit)(struct verb *v, const Pb__DirectoryItem *item, void *user);

/* Visits every item of the kind in a domain, or with "" in all. It does not check that the domain exists
 * (verb_domain_find does). The arena is reset between pages. */
MUST_CHECK enum err verb_list_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                                    verb_item_visit visit, void *user);
/* The same with `import_id` and `origin`. */
MUST_CHECK enum err verb_list_visit_imports(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                                            verb_item_visit visit, void *user);
