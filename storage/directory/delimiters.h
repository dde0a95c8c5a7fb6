/* The delimiters of addresses' details, as the directory has them. */
#pragma once

#include "proto/message/detail.h"
#include "storage/directory/directory.h"

MUST_CHECK enum err dir_delimiters_get(const struct store *s, struct arena *a, struct detail_delimiters *out);
