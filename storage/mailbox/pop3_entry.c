#include "storage/mailbox/pop3_entry.h"

#include "proto/mail/migration.h"

static void pop3_entry_key(struct key *k, const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid)
{
    key_mailbox(k, s, a, ACCOUNT_POP3, mailbox);
    key_u32(k, uid);
}

bool pop3_entry_uidl_is_valid(struct slice uidl)
{
    for (size_t i = 0; i < uidl.n; i++) {
        if (uidl.p[i] < '!' || uidl.p[i] > '~') {
            return false;
        }
    }
    return uidl.n <= POP3_UIDL_BYTES_MAX;
}

enum err pop3_entry_decode(struct slice value, struct pop3_entry *out)
{
    if (value.n < POP3_ENTRY_HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct pop3_entry entry = {get_le32(value.p), slice_sub(value, POP3_ENTRY_HEAD_BYTES, value.n)};
    if (pop3_entry_is_empty(entry) || !pop3_entry_uidl_is_valid(entry.uidl)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = entry;
    return OK;
}

enum err pop3_entry_get(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                        struct pop3_entry *out)
{
    struct key k;
    struct slice value;
    pop3_entry_key(&k, s, a, mailbox, uid);
    enum err e = store_get(s, &k, &value);
    if (e == ERR_NOTFOUND) {
        *out = (struct pop3_entry){.place = 0};
        return OK;
    }
    TRY(e);
    return pop3_entry_decode(value, out);
}

enum err pop3_entry_put(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                        struct pop3_entry entry)
{
    struct key k;
    uint8_t *p;
    pop3_entry_key(&k, s, a, mailbox, uid);
    if (pop3_entry_is_empty(entry)) {
        return store_del_any(s, &k);
    }
    TRY(kv_reserve(s->t, key_slice(&k), POP3_ENTRY_HEAD_BYTES + entry.uidl.n, &p));
    put_le32(p, entry.place);
    if (entry.uidl.n > 0) {
        memcpy(p + POP3_ENTRY_HEAD_BYTES, entry.uidl.p, entry.uidl.n);
    }
    return OK;
}
