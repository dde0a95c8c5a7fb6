/* The % codes of Dovecot 2.3 and 2.4, in paths and in the format of UIDLs. Pure. ERR_INVAL comes with a reason.
 *
 *     code     = "%" [[offset "."] width] *modifier (letter / "{" [digest ":"] name *("|" filter) "}")  /  "%%"
 *     modifier = "L" / "U" / "X" / "R" / "M" / "N" / "H"
 *
 * A width that begins with 0 pads with zeros. Another one cuts the value. pattern_filter.h has the filters. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buf.h"

struct pattern_path {
    const char *text;
    size_t fixed_bytes;    /* the components before the first code */
    size_t operator_bytes; /* the components up to the first with all of %n or %u, or else all; see tree_open_path */
    bool personal;         /* there is such a component */
};

/* Also ERR_INVAL if the address would add a component, or make one that is empty, "." or "..". */
MUST_CHECK enum err pattern_path(const char *pattern, const char *address, struct arena *arena,
                                 struct pattern_path *out, struct buf *why);

struct pattern_message {
    uint32_t uid;
    uint32_t uidvalidity;
    struct slice filename;
    struct slice guid;
};

/* Appends the UIDL. */
MUST_CHECK enum err pattern_uidl(const char *format, const struct pattern_message *m, struct buf *out, struct buf *why);
