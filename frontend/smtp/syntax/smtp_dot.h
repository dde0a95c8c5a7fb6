/* The content of DATA (RFC 5321, 4.5.2): removes dot-stuffing and finds the end, in one pass, resumable at every byte.
 * Pure.
 *
 * The end is CRLF.CRLF and nothing else: LF.LF, LF.CRLF, CRLF.LF, CR.CR and all their kin are content (SMTP smuggling).
 * The CRLF of the DATA command counts as the first one. Dots are unstuffed only after CRLF.
 *
 * The chunks of BDAT go through it for their line ends alone. Under BINARYMIME (RFC 3030, 3) only the header is made of
 * lines, and the body passes unchanged: smtp_binary.h looks after it. */
#pragma once

#include "frontend/smtp/syntax/smtp_line_ends.h"

/* What becomes of CR without LF and LF without CR, in the content and at the end of command lines. No policy ever takes
 * anything but CRLF.CRLF as the end of the data. */
enum smtp_bare {
    SMTP_BARE_REJECT,         /* 550 5.6.0 after the data; 500 for a command line */
    SMTP_BARE_NORMALIZE,      /* smtp_line_ends.h repairs them */
    SMTP_BARE_NORMALIZE_TEXT, /* the same, but REJECT if a NUL shows binary data, which a repair would damage */
    SMTP_BARE_KEEP            /* LF becomes CRLF, CR stays */
};

enum smtp_dot_state {
    SMTP_DOT_LINE_START, /* after CRLF */
    SMTP_DOT_DOT,        /* CRLF . */
    SMTP_DOT_DOT_CR,     /* CRLF . CR */
    SMTP_DOT_TEXT,       /* in a line */
    SMTP_DOT_CR,         /* a CR that is not written yet */
    SMTP_DOT_OCTETS,     /* in a binary body */
    SMTP_DOT_END
};

struct smtp_dot { /* zeroed = at the start of the data with SMTP_BARE_REJECT */
    enum smtp_dot_state state;
    enum smtp_bare policy; /* a message that it refuses is still written: the caller asks smtp_dot_refuses */
    bool chunked;          /* BDAT: dots mean nothing */
    bool binary;           /* with chunked: BINARYMIME */
    bool in_line;          /* the present line has bytes */
    bool bare;             /* a CR or LF stood alone, outside of a binary body */
    bool has_nul;          /* outside of a binary body; set only with SMTP_BARE_NORMALIZE_TEXT */
    struct smtp_line_ends line_ends;
};

/* Bytes that smtp_dot_feed may write for n bytes of input. */
#define SMTP_DOT_OUT_BYTES(n) (SMTP_LINE_ENDS_OUT_BYTES((n) + 1) + SMTP_LINE_ENDS_OUT_BYTES(0))

/* Appends content to out, which needs room for SMTP_DOT_OUT_BYTES(in.n) (ERR_LIMIT, ERR_NOMEM otherwise: then the
 * machine is spoilt). Stops behind the end: *out_consumed < in.n leaves pipelined commands. */
MUST_CHECK enum err smtp_dot_feed(struct smtp_dot *d, struct slice in, struct buf *out, size_t *out_consumed);

/* Behind the last chunk: ends a line that is open, unless the body is binary. Needs room for
 * SMTP_DOT_OUT_BYTES(2). */
MUST_CHECK enum err smtp_dot_finish(struct smtp_dot *d, struct buf *out);

static inline bool smtp_dot_refuses(const struct smtp_dot *d)
{
    return d->bare && (d->policy == SMTP_BARE_REJECT || d->has_nul);
}

static inline bool smtp_dot_ended(const struct smtp_dot *d)
{
    return d->state == SMTP_DOT_END;
}
