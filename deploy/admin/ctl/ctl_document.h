/* A verb's result that is a document: on stdout, or in a file that the operator has named. */
#pragma once

#include <limits.h>
#include <stdio.h>

#include "deploy/admin/verbs/context/context.h"

/* All zero, it goes to stdout. */
struct ctl_document {
    const char *path;     /* "-": stdout */
    char draft[PATH_MAX]; /* the file that becomes `path` when it is whole; "": none */
    FILE *file;
    bool to_terminal;
};

/* As verb_output_open, verb_write and verb_output_close. */
MUST_CHECK enum err ctl_document_open(struct verb *v, struct ctl_document *d, const char *path, bool secret);
MUST_CHECK enum err ctl_document_write(struct verb *v, struct ctl_document *d, struct slice bytes);
MUST_CHECK enum err ctl_document_close(struct verb *v, struct ctl_document *d);
/* Removes the draft of a document that was not closed. */
void ctl_document_fini(struct ctl_document *d);
