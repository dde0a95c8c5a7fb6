#include "storage/mailbox/index_switch.h"

enum err index_switch_get(const struct store *s, struct account_id a, bool *out_off)
{
    struct key k;
    struct slice value;
    key_account(&k, s, a, ACCOUNT_INDEX_OFF);
    enum err e = store_get(s, &k, &value);
    TRY(store_optional(e));
    *out_off = e == OK;
    return OK;
}

enum err index_switch_put(const struct store *s, struct account_id a, bool off)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_INDEX_OFF);
    if (off) {
        return store_put(s, &k, slice_str(""));
    }
    return store_del_any(s, &k);
}
