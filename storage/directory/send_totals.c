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

void dir_send_total_passed_on_key(struct key *k, const struct store *s, struct slice domain)
{
    dir_key(k, s, DIRECTORY_SEND_COUNTS);
    key_u8(k, DIR_SEND_TOTAL_PASSED_ON);
    key_bytes(k, domain.p, domain.n);
}

enum err dir_send_total_del(const struct store *s, struct slice domain)
{
    struct key k;
    TRY(dir_send_total_key(&k, s, domain));
    TRY(store_del_any(s, &k));
    dir_send_total_passed_on_key(&k, s, domain);
    return store_del_any(s, &k);
}
