/* The dictionaries that are compiled in. Stored mail names them by number, so none is ever changed or removed. Number 0
 * is empty. */
#pragma once

#include "proto/base/slice.h"

#define PACK_DICTIONARIES 2
/* The number that new mail is compressed with. */
#define PACK_DICTIONARY_NOW 1

/* In the format of RFC 8878, section 5. */
extern const struct slice pack_body_dictionaries[PACK_DICTIONARIES];
/* Text that LZ4 takes for what came before the record. No two have the same length. */
extern const struct slice pack_record_dictionaries[PACK_DICTIONARIES];
