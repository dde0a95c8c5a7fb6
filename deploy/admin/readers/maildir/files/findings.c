#include "deploy/admin/readers/maildir/files/findings.h"

#include <stdarg.h>
#include <stdio.h>

void findings_report(const struct reader_options *options, enum reader_finding finding, const char *format, ...)
{
    char text[FINDINGS_BYTES_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (options->report != NULL) {
        options->report(options->user, finding, text);
    }
}

void findings_problem(const struct reader_options *options, enum err e, struct buf *why)
{
    const struct slice reason = why->len > 0 ? buf_slice(why) : slice_str(err_text(e));
    findings_report(options, READER_PROBLEM, "%.*s", (int)reason.n, (const char *)reason.p);
    buf_reset(why);
}
