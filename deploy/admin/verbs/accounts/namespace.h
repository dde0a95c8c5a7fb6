/* The namespaces of accounts (proto/mail/namespace.h). */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/mail/namespace.h"

#define VERB_NAMESPACE_PARAMS                                                                                          \
    {"prefix", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,                                                              \
     "Namespace prefix of the folder names: `INBOX.`, `INBOX/`, or an empty string for no prefix.", .label = "TEXT"},  \
    {                                                                                                                  \
        "separator", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED, "Hierarchy separator in folder names: `/` or `.`.",    \
            .label = "CHAR"                                                                                            \
    }

#define VERB_NAMESPACE_CELLS                                                                                           \
    {"prefix", CELL_TEXT, "Namespace prefix that clients write before each folder name. Empty if there is none."},     \
    {                                                                                                                  \
        "separator", CELL_TEXT, "Hierarchy separator that clients write between the levels of a folder name."          \
    }

/* Changes *io by those parameters, or reports why they are wrong. A prefix brings its separator along, and a separator
 * changes the prefix to match. */
MUST_CHECK enum err verb_namespace_options(struct verb *v, struct folder_namespace *io);
/* Gives those cells. hidden: as in a verb_value. */
void verb_namespace_give(struct verb *v, struct folder_namespace names, unsigned hidden);
/* For verb_audit. */
const char *verb_namespace_words(struct verb *v, struct folder_namespace names);

/* Changes the account's namespace, with a line in the audit log, and so ends its sessions. Nothing is written if it has
 * this one. For a prefix the children of INBOX first become folders at the top, which gives clients the same names.
 * ERR_EXISTS, reported: such a folder is there already, and nothing has changed. */
MUST_CHECK enum err verb_namespace_set(struct verb *v, struct shard_id shard, struct account_id account,
                                       const char *address, struct folder_namespace names);
