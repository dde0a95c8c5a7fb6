/* Lists, as lines for people or as one JSON array for programs (--json). */
#ifndef DEPLOY_PROGRAM_CTL_LIST_H
#define DEPLOY_PROGRAM_CTL_LIST_H

#include "deploy/program/ctl.h"
#include "deploy/program/ctl_text.h"

/* Visits every item of the kind. The arena is reset between pages. */
MUST_CHECK enum err ctl_list_visit(struct ctl *c, Pb__ReadDirectoryList__What what, const char *domain,
                                   enum err (*visit)(struct ctl *c, const Pb__DirectoryItem *item, void *user),
                                   void *user);
/* Prints them as the command's list (ctl_out.h); a domain must exist. Returns the exit status. */
int ctl_list(struct ctl *c, const char *verb, Pb__ReadDirectoryList__What what, const char *domain,
             void (*print)(struct ctl *c, const Pb__DirectoryItem *item));

/* Before each item of an array, from 0 on, and after the last one; n: how many came before. */
void ctl_json_next(bool json, size_t n);
void ctl_json_end(bool json, size_t n);
/* Prints text that users wrote, in UTF-8, so that it is safe in a terminal's line or in a JSON string. */
void ctl_put(struct slice text, bool json);
/* The same as a cell of a table: filled to its width, and with the gap behind it. */
void ctl_cell(const char *text, int width);
/* The last column of a line: a tab and the text, and nothing for NULL. Not checked for controls. */
void ctl_column(const char *text);
/* true or false, as JSON writes them. */
const char *ctl_json_bool(bool value);
/* With its quotes. */
void ctl_json_string(const char *text);
/* ,"name":"value" */
void ctl_json_field(const char *name, const char *value);

#endif /* DEPLOY_PROGRAM_CTL_LIST_H */
