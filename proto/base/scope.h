/* Variables that are freed on every way out of their scope, so that a function can return at the first error (TRY).
 *
 *     SCOPED(imap_stored_fini) struct imap_stored st = {0};
 *
 * The function gets the variable's address, also when nothing was put there: the initialiser must be fit for it. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/uidset.h"

#define SCOPED(fini) __attribute__((cleanup(fini)))

#define SCOPED_BUF(b, limit_bytes)                                                                                     \
    SCOPED(buf_fini) struct buf b;                                                                                     \
    buf_init(&b, limit_bytes)
#define SCOPED_ARENA(a, limit_bytes)                                                                                   \
    SCOPED(arena_fini) struct arena a;                                                                                 \
    arena_init(&a, limit_bytes)
#define SCOPED_UIDSET(s)                                                                                               \
    SCOPED(uidset_fini) struct uidset s;                                                                               \
    uidset_init(&s)
/* A reply of frontend/backend/backend.h. */
#define SCOPED_REPLY(r) SCOPED(backend_reply_fini) struct backend_reply r = {.shard = {0}}
