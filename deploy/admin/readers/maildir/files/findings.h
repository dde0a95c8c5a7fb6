/* Notes and problems for the operator. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"

/* Calls the options' `report`. A long text is cut. */
__attribute__((format(printf, 3, 4))) void findings_report(const struct reader_options *options,
                                                           enum reader_finding finding, const char *format, ...);
/* Reports the reason that a failure has left as a problem, and empties the buffer. */
void findings_problem(const struct reader_options *options, enum err e, struct buf *why);

#define FINDINGS_BYTES_MAX 4096
