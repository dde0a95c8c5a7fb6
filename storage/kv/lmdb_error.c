/* What LMDB's errors, assertions and faults mean. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/log.h"
#include "storage/kv/lmdb_internal.h"
#include "storage/kv/map_guard.h"

#define STORE_FAILED_TEXT                                                                                              \
    "the store failed; the process stops, and reloads its state from disk when it is started again"
#define WATCHED_MAX 8 /* a program has one volume open, or two */

__thread volatile bool lmdb_in_call;

/* Atomic, as a handler of signals reads them. begin 0: unused. */
static struct {
    uintptr_t begin;
    uint64_t bytes;
} watched[WATCHED_MAX];

void lmdb_fatal(const char *what, const char *reason, int code)
{
    log_error("kv.fatal", STORE_FAILED_TEXT, LOG_STR("operation", what), LOG_STR("reason", reason),
              LOG_I64("code", code));
    abort();
}

void lmdb_fatal_error(const char *what, enum err e, int code)
{
    log_error("kv.fatal", STORE_FAILED_TEXT, LOG_STR("operation", what), LOG_STR("reason", err_text(e)),
              LOG_I64("code", code), LOG_ERR(e));
    abort();
}

/* This runs in the handler of a fault, too. The log allocates nothing, and no thread reads the map or calls LMDB while
 * it holds the log's lock. Writing to stderr from here could block for ever, and would overtake the lines before. */
void kv_lmdb_stop_damaged(void)
{
    static bool stopping;
    while (__atomic_exchange_n(&stopping, true, __ATOMIC_RELAXED)) {
        (void)pause(); /* another thread ends the process */
    }
    log_error("kv.damaged", "the store's pages are damaged or cannot be read; the process stops",
              LOG_STR("remedy", LMDB_REMEDY));
    abort();
}

void lmdb_stop(const char *what, enum err e)
{
    if (e == ERR_CORRUPT) {
        kv_lmdb_stop_damaged();
    }
    if (e == ERR_FULL) { /* the blocks were taken before; but a wrong number in the free list looks the same */
        lmdb_fatal(what, "no space left. If the disk does have free space, the store is damaged: " LMDB_REMEDY, (int)e);
    }
    lmdb_fatal_error(what, e, (int)e);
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
    case MDB_BAD_TXN: /* after one of these */
        return ERR_HERE(ERR_CORRUPT);
    case MDB_READERS_FULL:
        return ERR_OVERLOAD;
    default:
        lmdb_fatal(what, mdb_strerror(rc), rc);
    }
}

/* --- assertions and faults --- */

static void lmdb_error_on_assertion(MDB_env *env, const char *text)
{
    (void)env;
    (void)text;
    kv_lmdb_stop_damaged();
}

static void on_fault(const void *address)
{
    bool ours = lmdb_in_call;
    for (size_t i = 0; i < WATCHED_MAX; i++) {
        const uintptr_t begin = __atomic_load_n(&watched[i].begin, __ATOMIC_RELAXED);
        ours |= begin != 0 && (uintptr_t)address - begin < __atomic_load_n(&watched[i].bytes, __ATOMIC_RELAXED);
    }
    if (ours) {
        kv_lmdb_stop_damaged();
    }
}

static void watched_replace(uintptr_t begin, uintptr_t new_begin, uint64_t bytes)
{
    for (size_t i = 0; i < WATCHED_MAX; i++) {
        uintptr_t expected = begin;
        if (__atomic_compare_exchange_n(&watched[i].begin, &expected, new_begin, false, __ATOMIC_RELAXED,
                                        __ATOMIC_RELAXED)) {
            if (new_begin != 0) {
                __atomic_store_n(&watched[i].bytes, bytes, __ATOMIC_RELAXED);
            }
            return;
        }
    }
}

void lmdb_watch(struct lmdb_kv *kv)
{
    (void)mdb_env_set_assert(kv->env, lmdb_error_on_assertion);
    watched_replace(0, (uintptr_t)kv->map.base, kv->map.bytes);
    map_guard_watch(on_fault);
}

void lmdb_unwatch(const struct lmdb_kv *kv)
{
    watched_replace((uintptr_t)kv->map.base, 0, 0);
}
