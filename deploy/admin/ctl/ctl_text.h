/* Text that users wrote, made safe for a terminal's line. */
#pragma once

#include <stdio.h>

#include "proto/base/buf.h"
#include "deploy/admin/verbs/context/text.h"

/* Control characters and bytes that are not UTF-8 become question marks for everybody. For people, so do the characters
 * that reverse text (proto/base/bidi.h); a script needs them to name the folder or user that has them. */
enum ctl_reader { CTL_FOR_PEOPLE, CTL_FOR_SCRIPTS };

/* Who reads stdout: people, if it is a terminal. */
enum ctl_reader ctl_text_reader(void);
/* Prints a text of several lines. It keeps its line ends and tabs. */
void ctl_text_lines(enum ctl_reader reader, FILE *to, struct slice text);
MUST_CHECK enum err ctl_text_append(enum ctl_reader reader, struct buf *out, const char *text);
