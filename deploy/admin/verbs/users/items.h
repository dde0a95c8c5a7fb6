/* Lists that an operator gives to a verb, as values or in a file, and what is wrong with them. */
#pragma once

#include "deploy/admin/verbs/directory/set.h"
#include "deploy/admin/account_files/import.h"

/* Gives the set's messages as advice, in the form that compilers use, so that an editor finds the line. label: of the
 * input (verb_input_label). */
void verb_file_messages(struct verb *v, const char *label, const struct import_set *set);
/* The values of the repeated parameter `param`, and the items in the input "file". They lie in the set's arena. Reports
 * its failure, and each item that is bad. */
MUST_CHECK enum err verb_items_read(struct verb *v, const char *param, import_item_kind kind, struct import_set *set,
                                    struct verb_set *out);
