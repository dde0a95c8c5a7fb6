/* Names and bounds of the entries of RFC 5464, for storage and frontends alike. */
#pragma once

#include "proto/base/slice.h"

#define METADATA_NAME_BYTES_MAX 255
#define METADATA_VALUE_BYTES_MAX (64 * 1024)
#define METADATA_NAMES_MAX 256                  /* of one request */
#define METADATA_REQUEST_BYTES_MAX (160 * 1024) /* of its names and values */
/* Bytes are those of names and values. A folder's bounds, which hold for the server too, let one entry of the log
 * delete or copy all that it has. */
#define METADATA_FOLDER_ENTRIES_MAX 1000
#define METADATA_FOLDER_BYTES_MAX (1024 * 1024)
#define METADATA_ACCOUNT_ENTRIES_MAX 100000
#define METADATA_ACCOUNT_BYTES_MAX (16 * 1024 * 1024)

/* Names the script that runs at a mailbox's events (RFC 6785, 2.3.1). */
#define METADATA_SCRIPT_ENTRY "/shared/imapsieve/script"

/* Whether a guest may read the entry: private ones are the owner's. */
bool metadata_name_is_shared(struct slice name);
/* A name that an entry can have (RFC 5464, 3.2), in any case. */
bool metadata_name_is_valid(struct slice name);
/* Such a name, or one of the two roots "/private" and "/shared". */
bool metadata_name_is_readable(struct slice name);
/* Whether the name is `top`, or lies at most `depth` levels below it. */
bool metadata_name_is_within(struct slice name, struct slice top, uint32_t depth);
