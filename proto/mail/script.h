/* Bounds of Sieve scripts, shared by frontends, storage and ctl beside their messages (proto/schema/script.proto).
 * Apply refuses by these bounds, so changing one takes a new level. */
#pragma once

#define SCRIPT_NAME_BYTES_MAX 512
#define SCRIPT_TEXT_BYTES_MAX (1024 * 1024)
#define SCRIPT_PROGRAM_BYTES_MAX (2 * 1024 * 1024)
#define SCRIPT_PIECE_BYTES 192000

/* Of an account. */
#define SCRIPTS_MAX 100
#define SCRIPTS_TEXT_BYTES_MAX (4 * 1024 * 1024)
#define SCRIPTS_PROGRAM_BYTES_MAX (16 * 1024 * 1024)
#define SCRIPT_DRAFTS_MAX 4

/* The setting with all global scripts of one domain, or of the cluster, as it is packed. */
#define SCRIPT_GLOBALS_BYTES_MAX (120 * 1024)
