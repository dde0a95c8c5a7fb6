#include "proto/mail/late_digest.h"

#include "proto/base/bytes.h"
#include "proto/base/hash.h"

struct u128 late_digest_extend(struct u128 digest, struct slice bytes)
{
    struct u128 next;
    put_le64(next.b, siphash24(digest.b, bytes.p, bytes.n));
    digest.b[0] ^= 1;
    put_le64(next.b + 8, siphash24(digest.b, bytes.p, bytes.n));
    return next;
}

struct u128 late_digest_copy_key(struct u128 digest, uint32_t number)
{
    return late_digest_extend(digest, slice_make(&number, sizeof(number)));
}
