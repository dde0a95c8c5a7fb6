/* Parses dovecot-uidlist, and Courier's courierimapuiddb, which is its version 1. Pure.
 *
 *     3 V<uidvalidity> N<next> G<guid>        1 <uidvalidity> <next>
 *     <uid> [<key><value> ...] :<name>        <uid> <name> */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/slice.h"

#define UIDLIST_FILE "dovecot-uidlist"
#define UIDLIST_COURIER_FILE "courierimapuiddb"

/* Its slices are views of the text. */
struct uidlist_record {
    uint32_t uid;
    uint32_t place;    /* from O; 0: none */
    struct slice base; /* the file's name up to ":" */
    struct slice uidl; /* from P; empty: none */
    struct slice guid; /* from G, or else `base` */
};

struct uidlist {
    uint32_t uidvalidity;           /* 0: the header is bad, and there are no records */
    uint32_t uidnext;               /* above all records, whatever the header says */
    struct uidlist_record *records; /* by rising UID; also of files that were expunged */
    size_t n;
    size_t bad_line; /* the first that is damaged or cut off; 0: none. Records may then be missing */
};

/* Takes the lines that are valid. ERR_NOMEM. */
MUST_CHECK enum err uidlist_parse(struct slice text, struct arena *arena, struct uidlist *out);
