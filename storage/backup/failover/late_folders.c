/* The late messages in an account's folders. */
#include <stdlib.h>

#include "proto/base/scope.h"
#include "storage/backup/failover/late_shard.h"
#include "storage/mailbox/message.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/tree.h"

struct copy {
    struct message_row row;
    uint32_t mailbox;
    uint32_t uid;
    bool is_sent;
    struct late_message message;
    uint32_t number; /* among the copies with the same octets */
};

/* What an import has stored still lies at its source, from which the new site imports it too. */
static enum err mailbox_list(const struct late_shard *s, const struct cut *cut, uint32_t mailbox, struct buf *copies)
{
    const struct account_id a = {cut->account};
    struct copy c = {.mailbox = mailbox};
    struct mailbox_row folder;
    enum err e;
    SCOPED(message_walk_close) struct message_walk walk = {.uids = NULL};
    TRY(store_required(mailbox_get(&s->store, a, mailbox, &folder)));
    c.is_sent = folder.special_use == SPECIAL_USE_SENT;
    TRY(message_walk_open(&walk, &s->store, a, mailbox, NULL, 1));
    while ((e = message_walk_next(&walk, &c.uid, &c.row)) == OK) {
        struct email_row email;
        if (c.row.email >= cut->next_email && (folder.imported == 0 || c.row.created_modseq != folder.created_modseq)) {
            TRY(email_get(&s->store, a, c.row.email, &email));
            TRY(late_email_read(s, &email, &c.message));
            TRY(buf_append(copies, &c, sizeof(c)));
        }
    }
    return store_optional(e);
}

static enum err copies_list(const struct late_shard *s, const struct cut *cut, struct buf *copies)
{
    struct tree_item folder;
    enum err e;
    SCOPED(tree_scan_close) struct tree_scan tree = {.store = NULL};
    tree_scan_open(&tree, &s->store, (struct account_id){cut->account}, 0);
    while ((e = tree_scan_next(&tree, &folder)) == OK) {
        if (folder.entry.mailbox != 0) {
            TRY(mailbox_list(s, cut, folder.entry.mailbox, copies));
        }
    }
    return store_optional(e);
}

static int by_arrival(const void *a, const void *b)
{
    const struct copy *x = a;
    const struct copy *y = b;
    const uint64_t keys[][2] = {
        {x->row.created_modseq, y->row.created_modseq}, {x->mailbox, y->mailbox}, {x->uid, y->uid}};
    size_t i = 0;
    while (i < 2 && keys[i][0] == keys[i][1]) {
        i++;
    }
    return (keys[i][0] > keys[i][1]) - (keys[i][0] < keys[i][1]);
}

static int by_digest(const void *a, const void *b)
{
    const struct copy *x = a;
    const struct copy *y = b;
    const int order = memcmp(&x->message.digest, &y->message.digest, sizeof(struct u128));
    if (order != 0) {
        return order;
    }
    return by_arrival(a, b);
}

static enum err flags_read(const struct late_shard *s, struct account_id a, const struct copy *c, uint32_t n_keywords,
                           Pb__OutcomeCopy *io)
{
    struct keyword_table table;
    struct flagset flags;
    TRY(keyword_table_get(&s->store, a, c->mailbox, n_keywords, s->arena, &table));
    TRY(flagset_get(&s->store, a, c->mailbox, c->uid, c->row.flags, &flags));
    io->flags = c->row.flags & FLAG_SYSTEM_MASK;
    io->keywords = table.names;
    for (size_t i = 0; i < table.n; i++) {
        if (flagset_has_keyword(&flags, (uint16_t)i)) {
            io->keywords[io->n_keywords++] = table.names[i];
        }
    }
    return OK;
}

static enum err copy_give(const struct late_shard *s, struct late_item item, const struct copy *c)
{
    Pb__LateCopy late = PB__LATE_COPY__INIT;
    Pb__OutcomeCopy copy = PB__OUTCOME_COPY__INIT;
    struct mailbox_row folder;
    SCOPED_BUF(path, SIZE_MAX / 2);
    arena_reset(s->arena);
    TRY(mailbox_get(&s->store, item.account, c->mailbox, &folder));
    TRY(tree_path(&s->store, item.account, folder.node, &path));
    TRY(flags_read(s, item.account, c, folder.keywords, &copy));
    copy.mailbox = arena_slice_str(s->arena, buf_slice(&path));
    TRY_ALLOC(copy.mailbox);
    copy.create = true;
    copy.special_use = folder.special_use;
    copy.by_use = folder.special_use != SPECIAL_USE_NONE;
    late.copy = &copy;
    late.mailbox = c->mailbox;
    late.mailbox_objectid = pb_bytes(slice_make(folder.objectid, sizeof(folder.objectid)));
    late.internal_s = c->row.internal_s;
    item.op.copy = &late;
    return late_item_give(s, &c->message, c->number, &item);
}

enum err late_folders_read(const struct late_shard *s, const struct cut *cut, const char *name)
{
    const struct late_item item = {.account = {cut->account}, .name = name, .op = PB__OP_LATE_MAIL__INIT};
    SCOPED_BUF(copies, SIZE_MAX / 2);
    TRY(copies_list(s, cut, &copies));
    struct copy *all = (struct copy *)(void *)copies.base;
    const size_t n = copies.len / sizeof(*all);
    if (n == 0) {
        return OK;
    }
    qsort(all, n, sizeof(*all), by_digest);
    for (size_t first = 0, i = 0; first < n; first = i) {
        uint32_t numbers[] = LATE_FIRST_NUMBERS;
        for (; i < n && u128_eq(&all[i].message.digest, &all[first].message.digest); i++) {
            all[i].number = numbers[all[i].is_sent]++;
        }
    }
    qsort(all, n, sizeof(*all), by_arrival);
    for (size_t i = 0; i < n; i++) {
        TRY(copy_give(s, item, &all[i]));
    }
    return OK;
}
