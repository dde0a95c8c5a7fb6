/* The directory's lists: domains, accounts and aliases. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_LIST_H
#define DEPLOY_PROGRAM_CTL_CTL_LIST_H

#include "deploy/program/ctl/ctl.h"
#include "deploy/program/ctl/ctl_text.h"

/* Visits every item of the kind. The arena is reset between pages. */
MUST_CHECK enum err ctl_list_visit(struct ctl *c, Pb__ReadDirectoryList__What what, const char *domain,
                                   enum err (*visit)(struct ctl *c, const Pb__DirectoryItem *item, void *user),
                                   void *user);
/* Prints them as the command's list (ctl_out.h); a domain must exist. Returns the exit status. */
int ctl_list(struct ctl *c, const char *verb, Pb__ReadDirectoryList__What what, const char *domain,
             void (*print)(struct ctl *c, const Pb__DirectoryItem *item));

#endif /* DEPLOY_PROGRAM_CTL_CTL_LIST_H */
