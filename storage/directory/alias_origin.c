#include "storage/directory/alias_origin.h"

bool dir_alias_origin_valid(Pb__AliasOrigin origin)
{
    return (unsigned)origin <= PB__ALIAS_ORIGIN__ORIGIN_VACATED;
}

enum err dir_alias_origin_get(const struct store *s, const struct dir_name *n, Pb__AliasOrigin *out)
{
    struct key k;
    uint8_t origin = PB__ALIAS_ORIGIN__ORIGIN_OTHER;
    dir_key_name(&k, s, DIRECTORY_ALIAS_ORIGINS, n);
    TRY(store_optional(store_get_row(s, &k, &origin, sizeof(origin))));
    if (!dir_alias_origin_valid((Pb__AliasOrigin)origin)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (Pb__AliasOrigin)origin;
    return OK;
}

enum err dir_alias_origin_put(const struct store *s, const struct dir_name *n, Pb__AliasOrigin origin)
{
    struct key k;
    const uint8_t value = (uint8_t)origin;
    if (origin == PB__ALIAS_ORIGIN__ORIGIN_OTHER) {
        return OK;
    }
    dir_key_name(&k, s, DIRECTORY_ALIAS_ORIGINS, n);
    return store_put_row(s, &k, &value, sizeof(value));
}
