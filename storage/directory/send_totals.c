#include "storage/directory/send_totals.h"

enum err dir_send_total_key(struct key *k, const struct store *s, struct slice domain)
{
    if (domain.n == 0 || domain.n > DIR_DOMAIN_BYTES_MAX) {
        return ERR_INVAL;
    }
    dir_key(k, s, DIRECTORY_SEND_COUNTS);
    key_bytes(k, domain.p, domain.n);
    return OK;
}

enum err dir_send_total_del(const struct store *s, struct slice domain)
{
    struct key k;
    TRY(dir_send_total_key(&k, s, domain));
    return store_del_any(s, &k);
}
