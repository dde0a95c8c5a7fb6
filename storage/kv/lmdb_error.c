/* What LMDB's errors mean. */
#include <errno.h>
#include <stdlib.h>

#include "proto/base/log.h"
#include "storage/kv/lmdb_internal.h"

void lmdb_fatal(const char *what, const char *reason, int code)
{
    log_error("kv.fatal", "the store failed; the process stops and restarts from the disk", LOG_STR("operation", what),
              LOG_STR("reason", reason), LOG_I64("code", code));
    abort();
}

enum err lmdb_error(const char *what, int rc)
{
    switch (rc) {
    case MDB_SUCCESS:
        return OK;
    case MDB_NOTFOUND:
        return ERR_NOTFOUND;
    case MDB_MAP_FULL:
    case MDB_TXN_FULL:
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return ERR_FULL;
    case ENOMEM:
        return ERR_NOMEM;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_CURSOR_FULL:
    case MDB_PAGE_FULL:
    case MDB_INCOMPATIBLE:
        return ERR_CORRUPT;
    case MDB_READERS_FULL:
        return ERR_OVERLOAD;
    default:
        lmdb_fatal(what, mdb_strerror(rc), rc);
    }
}
