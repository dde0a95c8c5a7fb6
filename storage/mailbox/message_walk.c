/* Reads a mailbox's messages in the order of their UIDs. */
#include "storage/mailbox/message.h"

static void walk_aim(struct message_walk *w, uint32_t next)
{
    w->next = next;
    w->run_last = w->uids == NULL ? UINT32_MAX : uidset_run_last(w->uids, next);
}

/* Aims behind `uid`. Within a run the set need not be asked, and most walks are along one run. */
static void walk_past(struct message_walk *w, uint32_t uid)
{
    if (uid >= w->next && uid < w->run_last) {
        w->next = uid + 1;
    } else {
        walk_aim(w, w->uids == NULL ? 0 : uidset_next(w->uids, uid));
    }
}

enum err message_walk_open(struct message_walk *w, const struct store *s, struct account_id a, uint32_t mailbox,
                           const struct uidset *uids, uint32_t from_uid)
{
    struct key prefix;
    key_mailbox(&prefix, s, a, ACCOUNT_MESSAGES, mailbox);
    w->at = prefix;
    w->uids = uids;
    w->stepped = false;
    uint32_t from = from_uid == 0 ? 1 : from_uid;
    walk_aim(w, uids == NULL ? from : uidset_next(uids, from - 1));
    return scan_open(&w->scan, s, &prefix);
}

void message_walk_close(struct message_walk *w)
{
    scan_close(&w->scan);
}

static enum err walk_seek(struct message_walk *w, struct slice *rest, struct slice *value)
{
    struct key k = w->at;
    key_u32(&k, w->next);
    w->stepped = true;
    return scan_seek(&w->scan, &k, rest, value);
}

enum err message_walk_next(struct message_walk *w, uint32_t *out_uid, struct message_row *out)
{
    bool near = w->stepped;
    while (w->next != 0) {
        struct slice rest;
        struct slice value;
        uint32_t uid;
        if (near) {
            TRY(scan_next(&w->scan, &rest, &value));
        } else {
            TRY(walk_seek(w, &rest, &value));
        }
        TRY(message_decode(rest, value, &uid, out));
        if (uid >= w->next && (uid <= w->run_last || uidset_has(w->uids, uid))) {
            *out_uid = uid;
            walk_past(w, uid);
            w->stepped = w->next != 0 && w->next - uid <= 8;
            return OK;
        }
        if (uid >= w->next) {
            walk_past(w, uid);
        }
        near = w->next - uid <= 8;
    }
    return ERR_NOTFOUND;
}
