#include "frontend/sieve_host/script_dup_records.h"

#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/schema/outcome.pb-c.h"

#define ARENA_BYTES 4096

/* Duplicate records are stored, so these never change. They need not be secret: to make a message collide with another
 * one takes its text, and whoever has that can send the same Message-ID. */
static const uint8_t hash_keys[2][16] = {{'m', 'a', 'r', 'k', 1}, {'m', 'a', 'r', 'k', 2}};

struct u128 script_dup_records_key(struct slice text)
{
    struct u128 key;
    put_be64(key.b, siphash24(hash_keys[0], text.p, text.n));
    put_be64(key.b + 8, siphash24(hash_keys[1], text.p, text.n));
    return key;
}

enum err script_dup_records_read(struct backend *b, struct account_ref *a, struct slice text, uint32_t *out_count)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    const Pb__ReadMarksResult *r = NULL;
    SCOPED_REPLY(reply);
    struct u128 key = script_dup_records_key(text);
    Pb__ReadMarks req = PB__READ_MARKS__INIT;
    req.account = a->id.v;
    req.keys = &(ProtobufCBinaryData){.len = sizeof(key.b), .data = key.b};
    req.n_keys = 1;
    TRY(backend_account_call(b, a, rpc_marks(&req, &r), slice_str(""), &arena, &reply));
    if (r->n_counts != 1) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    *out_count = r->counts[0];
    return OK;
}
