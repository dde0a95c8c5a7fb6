/* How wide text is on a terminal. */
#pragma once

#include "proto/base/slice.h"

/* Two columns for a wide character, none for a combining one, and one for a byte that is not UTF-8. */
size_t width_columns(struct slice utf8);
