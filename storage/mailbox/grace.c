#include "storage/mailbox/grace.h"

enum err grace_get(const struct store *s, struct account_id a, uint32_t mailbox, struct grace_row *out)
{
    struct key k;
    key_mailbox(&k, s, a, ACCOUNT_GRACE, mailbox);
    return store_get_row(s, &k, out, sizeof(*out));
}

enum err grace_put(const struct store *s, struct account_id a, uint32_t mailbox, const struct grace_row *row)
{
    struct key k;
    key_mailbox(&k, s, a, ACCOUNT_GRACE, mailbox);
    return store_put_row(s, &k, row, sizeof(*row));
}

enum err grace_del(const struct store *s, struct account_id a, uint32_t mailbox)
{
    struct key k;
    key_mailbox(&k, s, a, ACCOUNT_GRACE, mailbox);
    return store_del_any(s, &k);
}
