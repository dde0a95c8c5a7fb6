#include "deploy/admin/readers/maildir/format/listescape.h"

#include <stdio.h>

/* Others, such as "-" and "#", often stand before "2e" in names that people write. */
#define ESCAPES "\\%^$|!~="

/* The character for which the code at `at` stands, or 0 if listescape writes no such code there. The layout fs needs
 * none for a dot within a name, but a tree that was converted from Maildir++ may have kept it. */
static char escaped_character(const char *name, const char *at, bool fs, const char *dirname)
{
    const bool begins_level = at == name || at[-1] == '/';
    const char candidates[] = {'.', '/', *at, '~', dirname[0]};
    for (size_t i = fs && !begins_level && *at != LISTESCAPE_USUAL; i < sizeof(candidates) && (i < 3 || begins_level);
         i++) {
        char digits[3];
        (void)snprintf(digits, sizeof(digits), "%02x", (unsigned char)candidates[i]);
        if (strncmp(at + 1, digits, 2) == 0) {
            return candidates[i];
        }
    }
    return '\0';
}

/* The plugin also escapes the escape character, so each one begins a code. */
static bool is_escaped_by(const char *name, char escape, bool fs, const char *dirname)
{
    const char *at = strchr(name, escape);
    const bool found = at != NULL;
    while (at != NULL && escaped_character(name, at, fs, dirname) != '\0') {
        at = strchr(at + 1, escape);
    }
    return found && at == NULL;
}

enum err listescape_decode(const char *name, struct disk_naming naming, const char *dirname, struct arena *arena,
                           struct listescape_name *out)
{
    const char *escape = ESCAPES;
    while (*escape != '\0' && !is_escaped_by(name, *escape, naming.fs, dirname)) {
        escape++;
    }
    struct listescape_name result = {.name = name, .escape = *escape};
    if (*escape == '\0') {
        *out = result;
        return OK;
    }
    char *to = arena_zalloc(arena, strlen(name) + 1);
    TRY_ALLOC(to);
    const char *decoded = to;
    result.doubtful = *escape != LISTESCAPE_USUAL;
    for (const char *at = name; *at != '\0'; at++, to++) {
        *to = *at;
        if (*at == *escape) {
            *to = escaped_character(name, at, naming.fs, dirname);
            result.misfit |= *to == namespace_separator(naming.ns)[0];
            result.doubtful &= *to == *escape;
            at += 2;
        }
        if (*to == '/' && *at != '/') { /* a stored name has "." for the one of the two that is not the separator */
            *to = '.';
        }
    }
    if (!result.misfit || *escape == LISTESCAPE_USUAL) {
        result.name = decoded;
    }
    *out = result;
    return OK;
}
