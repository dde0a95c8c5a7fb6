/* Looks for a string in text. */
#pragma once

#include "proto/base/slice.h"

/* Where the needle, which is not empty, first begins in hay; hay.n when it is not there. */
size_t text_find(struct slice hay, struct slice needle);
