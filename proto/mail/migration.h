/* The limits of proto/schema/migration.proto. */
#pragma once

#include <stdint.h>

#define REMOTE_SOURCE_BYTES_MAX 255
#define REMOTE_ERROR_BYTES_MAX 512
#define REMOTE_FREEZE_MS UINT64_C(300000)
/* A freeze is valid for its owner until this long before its end. So no leader, whatever its clock says, makes an
 * account local after another one has let sessions reach the source again. */
#define REMOTE_FREEZE_MARGIN_MS UINT64_C(30000)
#define REMOTE_FREEZE_LASTS UINT64_MAX /* Remote.freeze_end_ms */

#define IMPORT_CHANGE_TOKEN_BYTES_MAX 64
/* An imported mailbox's MODSEQ begins so far above that of its source, whose clients remember numbers that we do not
 * know. */
#define IMPORT_MODSEQ_HEAD_START UINT64_C(1000000000)
#define IMPORT_BASE_MAX (UINT64_C(1) << 62)
#define IMPORT_CHANGE_KEYWORDS_MAX 4096 /* of one OpImportChange */
#define IMPORT_FILE_BYTES 16
#define IMPORT_FILE_KEY_BYTES 12
#define IMPORT_FILES_MAX 4000 /* of one OpImportFiles, and of a page */
#define POP3_UIDL_BYTES_MAX 255
