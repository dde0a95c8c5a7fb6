#include "frontend/imap/mailboxes/imap_status.h"

#include "proto/base/assert.h"

static const struct imap_status_item *status_find(struct slice name)
{
    for (size_t i = 0; imap_status_table[i] != NULL; i++) {
        if (slice_ieq_str(name, imap_status_table[i]->name)) {
            return imap_status_table[i];
        }
    }
    return NULL;
}

static void status_insert(struct imap_status_items *list, const struct imap_status_item *item)
{
    size_t at = 0;
    for (; at < list->n && list->items[at]->position <= item->position; at++) {
        if (list->items[at] == item) {
            return;
        }
    }
    ASSERT(list->n < IMAP_STATUS_ITEMS_MAX);
    for (size_t i = list->n++; i > at; i--) {
        list->items[i] = list->items[i - 1];
    }
    list->items[at] = item;
}

bool imap_parse_status_items(struct imap_cursor *c, struct imap_status_items *out, bool *out_condstore)
{
    struct imap_status_items list = {.limits = c->limits};
    bool condstore = false;
    if (!imap_parse_open(c)) {
        return false;
    }
    do {
        struct slice name;
        if (!imap_parse_atom(c, &name)) {
            return false;
        }
        const struct imap_status_item *item = status_find(name);
        if (item == NULL) {
            return imap_parse_fail(c, "Unknown STATUS item");
        }
        status_insert(&list, item);
        condstore = condstore || item->condstore;
    } while (imap_take_sp(c));
    if (!imap_parse_close(c)) {
        return false;
    }
    *out = list;
    *out_condstore = condstore;
    return true;
}

void imap_out_status(struct imap_out *o, const struct imap_status_items *items, const Pb__MailboxInfo *info)
{
    imap_out_str(o, "* STATUS ");
    imap_out_mailbox(o, info->name);
    imap_out_str(o, " (");
    for (size_t i = 0; i < items->n; i++) {
        if (i > 0) {
            imap_out_char(o, ' ');
        }
        imap_out_str(o, items->items[i]->name);
        imap_out_char(o, ' ');
        items->items[i]->format(o, info, items->limits);
    }
    imap_out_str(o, ")\r\n");
}
