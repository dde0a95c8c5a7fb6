/* Folder names with a level "." or "..". Programs that keep folders as directories skip them, and mbsync ends its whole
 * run at a "..". Users and scripts cannot make such names, and guests are not told of them. Storage takes them, so the
 * folders of earlier releases, imports and restores open. */
#pragma once

#include <stdbool.h>

/* The name has "/" as its separator. */
bool dot_level_is_in(const char *name);
