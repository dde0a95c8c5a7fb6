/* The byte that says how a frame or a record is stored. Its values are on disk. */
#pragma once

#include "proto/pack/dictionary.h"

#define CODING_PLAIN 0
/* Compressed: this plus the number of the dictionary. */
#define CODING_COMPRESSED 1
#define CODINGS (CODING_COMPRESSED + PACK_DICTIONARIES)
/* Of frames only: the text and the data of a run of base64 lines are stored apart, each with one of the codings above.
 */
#define CODING_SPLIT 255

#define CHECKSUM_BYTES 4
