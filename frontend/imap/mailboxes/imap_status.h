/* STATUS items: one file each in status/, found by the build (imap_status_table). */
#pragma once

#include "frontend/imap_syntax/imap_out.h"
#include "frontend/imap_syntax/imap_parse.h"
#include "proto/schema/read.pb-c.h"

struct imap_status_item {
    const char *name;
    unsigned position;      /* in a response, which has Dovecot's order whatever the request's is */
    const char *capability; /* words for CAPABILITY, or NULL */
    bool condstore;         /* asking for it enables CONDSTORE */
    bool deleted_bytes;     /* it needs that field of the info (imap_quota.h) */
    /* Writes the value. */
    void (*format)(struct imap_out *o, const Pb__MailboxInfo *info, const struct imap_limits *limits);
};

#define IMAP_STATUS_ITEM(item_name)                                                                                    \
    extern const struct imap_status_item imap_status_##item_name;                                                      \
    const struct imap_status_item imap_status_##item_name

extern const struct imap_status_item *const imap_status_table[];

#define IMAP_STATUS_ITEMS_MAX 32 /* at least the length of the table */

struct imap_status_items {
    const struct imap_status_item *items[IMAP_STATUS_ITEMS_MAX];
    size_t n;
    const struct imap_limits *limits;
};

/* "(" status-att *(SP status-att) ")". Repeated items count once. */
bool imap_parse_status_items(struct imap_cursor *c, struct imap_status_items *out, bool *out_condstore);
/* "* STATUS <name> (...)" CRLF */
void imap_out_status(struct imap_out *o, const struct imap_status_items *items, const Pb__MailboxInfo *info);
