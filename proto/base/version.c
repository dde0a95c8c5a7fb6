#include "proto/base/version.h"

/* The programs link pb_version, which replaces this. Tests do not, so a commit does not link them again. */
__attribute__((weak)) const char version_full[] = PB_RELEASE;
