/* Directory look-ups with a small cache of bounded age: an address that mail pours in for costs one RPC in five
 * seconds. */
#include "frontend/backend/backend_caches.h"
#include "frontend/backend/backend_internal.h"
#include "frontend/backend/reply_cache.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/detail.h"
#include "proto/message/mail_address.h"

#define NEGATIVE_MS 2000
#define ADDRESS_BYTES_MAX 512
#define REPLY_BYTES_MAX 4096 /* larger answers (long alias lists) are not kept */
#define SHORTER_NAMES_MAX 8  /* that are looked up for one question */

/* What is asked, and under which key the answer is kept. */
struct question {
    struct slice text;
    bool login_name;
    struct slice key;
};

static enum err address_is_known(struct backend *b, char *address, struct arena *arena, bool *out)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    const Pb__ReadResolveResult *r = NULL;
    SCOPED_REPLY(reply);
    req.address = address;
    if (address == NULL) {
        return ERR_LIMIT;
    }
    TRY(backend_call(b, &(struct backend_request){.call = rpc_resolve(&req, &r)}, arena, &reply));
    *out = r->n_targets > 0 || r->list;
    return OK;
}

/* ERR_UNAVAILABLE: with these delimiters the address may be a known name with a detail. */
static enum err shorter_names_check(struct backend *b, const struct detail_delimiters *d, struct slice address,
                                    struct arena *arena, size_t *io_asked)
{
    const struct mail_address parts = mail_address_split(address);
    for (size_t at = detail_find_before(d, parts.local, parts.local.n); at > 0 && at < parts.local.n;
         at = detail_find_before(d, parts.local, at)) {
        bool known = true;
        if ((*io_asked)++ < SHORTER_NAMES_MAX) {
            char *name = arena_printf(arena, "%.*s@%.*s", (int)at, (const char *)parts.local.p, (int)parts.domain.n,
                                      (const char *)parts.domain.p);
            TRY(address_is_known(b, name, arena, &known));
        }
        if (known) {
            return ERR_UNAVAILABLE;
        }
    }
    return OK;
}

/* The same for an address without targets, and for those that its aliases name. */
static enum err refusal_check(struct backend *b, const struct detail_delimiters *d, struct slice address,
                              const Pb__ReadResolveResult *r, struct arena *arena)
{
    size_t asked = 0;
    for (size_t i = 0; i < r->n_nobody; i++) {
        TRY(shorter_names_check(b, d, slice_str(r->nobody[i]), arena, &asked));
    }
    return shorter_names_check(b, d, address, arena, &asked);
}

static enum err resolve_query(struct backend *b, const struct question *q, enum resolve_mode mode, struct arena *arena,
                              const Pb__ReadResolveResult **out)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    req.address = arena_slice_str(arena, q->text);
    req.login_name = q->login_name;
    if (req.address == NULL) {
        return ERR_LIMIT;
    }
    const Pb__ReadResolveResult *r = NULL;
    struct backend_request call = {.call = rpc_resolve(&req, &r)};
    SCOPED_REPLY(reply);
    uint64_t as_of_ms = clock_mono_ms(clock_system());
    /* This is read first, since they may be stored just after the answer is given. */
    const struct detail_delimiters *unstored = __atomic_load_n(&b->unstored_delimiters, __ATOMIC_ACQUIRE);
    if (mode == RESOLVE_FRESH) {
        TRY(backend_call(b, &call, arena, &reply));
    } else {
        TRY(directory_read(b, &call, arena, &reply, &as_of_ms));
    }
    if (unstored != NULL && r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER && !q->login_name) {
        TRY(refusal_check(b, unstored, q->text, r, arena));
    }
    bool local = r->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL;
    /* The first domain counts at once, and so do the proof of a pending one and its yielding. */
    if (reply.raw.meta.n <= REPLY_BYTES_MAX && !r->refusals_wait && !r->pending) {
        uint64_t until_ms = as_of_ms + (local ? BACKEND_RESOLVED_MS : NEGATIVE_MS);
        reply_cache_put(b->resolved, q->key, reply.raw.meta,
                        (uint32_t)u64_minus(until_ms, clock_mono_ms(clock_system())));
    } else {
        reply_cache_forget(b->resolved, q->key);
    }
    *out = r;
    return OK;
}

/* Addresses are compared without case, so one look-up serves all spellings. A detail names a folder, so the local part
 * keeps its case behind this position. */
static void lower(struct slice address, size_t delimiter_at, uint8_t *out)
{
    struct mail_address parts = mail_address_split(address);
    for (size_t i = 0; i < address.n; i++) {
        bool detail = parts.has_at && i > delimiter_at && i < parts.local.n;
        out[i] = detail ? address.p[i] : ascii_lower(address.p[i]);
    }
}

static bool has_unusual_delimiter(const Pb__ReadResolveResult *r)
{
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->delimiter != 0 && r->targets[i]->delimiter != DETAIL_USUAL_DELIMITER) {
            return true;
        }
    }
    return false;
}

static enum err resolve_answer(struct backend *b, const struct question *q, enum resolve_mode mode, struct arena *arena,
                               const Pb__ReadResolveResult **out)
{
    ProtobufCAllocator alloc = backend_allocator(arena);
    struct slice hit;
    if (mode != RESOLVE_FRESH && reply_cache_get(b->resolved, q->key, arena, &hit)) {
        *out = pb__read_resolve_result__unpack(&alloc, hit.n, hit.p);
        if (*out == NULL) {
            return ERR_LIMIT;
        }
        if (mode == RESOLVE_CACHED || (*out)->n_targets > 0 || (*out)->list) {
            return OK;
        }
    }
    return resolve_query(b, q, mode, arena, out);
}

/* Only the answer tells whether another character than "+" begins a detail. If that has lost capitals, the question is
 * asked again with them. */
enum err backend_resolve_with(struct backend *b, struct slice address, enum resolve_mode mode, struct arena *arena,
                              const Pb__ReadResolveResult **out)
{
    uint8_t text[ADDRESS_BYTES_MAX];
    const Pb__ReadResolveResult *r = NULL;
    if (address.n == 0 || address.n > sizeof(text)) {
        return ERR_INVAL;
    }
    lower(address, slice_find(address, DETAIL_USUAL_DELIMITER), text);
    const struct question q = {.text = slice_make(text, address.n), .key = slice_make(text, address.n)};
    TRY(resolve_answer(b, &q, mode, arena, &r));
    if (has_unusual_delimiter(r)) {
        const struct slice local = mail_address_split(address).local;
        const size_t at = detail_find_possible(local);
        if (!slice_eq(slice_sub(local, at, local.n), slice_sub(q.text, at, local.n))) {
            lower(address, at, text);
            TRY(resolve_answer(b, &q, mode, arena, &r));
        }
    }
    *out = r;
    return OK;
}

/* The key begins with a capital letter, which that of no address does. */
enum err backend_resolve_login_name(struct backend *b, struct slice name, enum resolve_mode mode, struct arena *arena,
                                    const Pb__ReadResolveResult **out)
{
    uint8_t key[1 + ADDRESS_BYTES_MAX] = {'L'};
    if (name.n == 0 || name.n > ADDRESS_BYTES_MAX) {
        return ERR_INVAL;
    }
    lower(name, name.n, key + 1);
    const struct question q = {.text = name, .login_name = true, .key = slice_make(key, 1 + name.n)};
    return resolve_answer(b, &q, mode, arena, out);
}

enum err backend_resolve(struct backend *b, struct slice address, struct arena *arena,
                         const Pb__ReadResolveResult **out)
{
    return backend_resolve_with(b, address, RESOLVE_CACHED, arena, out);
}
