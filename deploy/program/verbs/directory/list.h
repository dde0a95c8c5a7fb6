/* The directory's lists: domains, accounts and aliases. */
#ifndef DEPLOY_PROGRAM_VERBS_DIRECTORY_LIST_H
#define DEPLOY_PROGRAM_VERBS_DIRECTORY_LIST_H

#include "deploy/program/verbs/verb.h"
#include "deploy/program/ctl/ctl_text.h"

/* Visits every item of the kind. The arena is reset between pages. */
MUST_CHECK enum err verb_list_visit(struct verb *v, Pb__ReadDirectoryList__What what, const char *domain,
                                    enum err (*visit)(struct verb *v, const Pb__DirectoryItem *item, void *user),
                                    void *user);
/* Prints them as the command's list (ctl_out.h); a domain must exist. Returns the exit status. */
int old_list(struct verb *v, const char *command, Pb__ReadDirectoryList__What what, const char *domain,
             void (*print)(struct verb *v, const Pb__DirectoryItem *item));

#endif /* DEPLOY_PROGRAM_VERBS_DIRECTORY_LIST_H */
