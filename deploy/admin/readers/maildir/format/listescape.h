/* Dovecot's plugin listescape writes a character that a directory's name cannot have as an escape character and two hex
 * digits, so the folder shop.test lies in ".shop\2etest". Files do not tell whether it is on, so only the codes that it
 * writes are read. Pure. */
#pragma once

#include "deploy/admin/readers/maildir/format/disk_name.h"

#define LISTESCAPE_USUAL '\\' /* the default of listescape_char */

struct listescape_name {
    const char *name; /* the stored one */
    char escape;      /* 0: the name has no codes */
    /* A code stands for the namespace's separator, so Dovecot has the other one. The name is only decoded if the escape
     * character is the usual one. */
    bool misfit;
    /* The escape character is not the usual one, and each code stands for that character itself. People write such
     * names too, as in "Invoice $2400". */
    bool doubtful;
};

/* `name` has "/" between its levels, and is UTF-8. `dirname` is Dovecot's DIRNAME, or empty. ERR_NOMEM. */
MUST_CHECK enum err listescape_decode(const char *name, struct disk_naming naming, const char *dirname,
                                      struct arena *arena, struct listescape_name *out);
