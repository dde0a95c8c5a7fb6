#include "proto/base/id.h"

#include "proto/base/hex.h"

void u128_hex(const struct u128 *v, char out[33])
{
    hex_encode(slice_make(v->b, sizeof(v->b)), out);
    out[32] = '\0';
}

enum err u128_from_hex(struct slice hex, struct u128 *out)
{
    struct u128 v;
    char canonical[33];
    if (hex.n != 2 * sizeof(v.b) || !hex_decode(hex, v.b)) {
        return ERR_INVAL;
    }
    u128_hex(&v, canonical);
    if (!slice_eq_str(hex, canonical)) { /* an id has one spelling */
        return ERR_INVAL;
    }
    *out = v;
    return OK;
}
