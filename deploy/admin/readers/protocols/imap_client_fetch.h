/* Fetches the same items for many messages of the open folder, and finds out what is the matter with those that do not
 * come. Only one message is in memory at a time. */
#pragma once

#include "deploy/admin/readers/protocols/imap_client.h"

struct imap_client_fetch {
    const char *items; /* "(BODY.PEEK[])" */
    unsigned needed;   /* FETCHED_* that a response must have */
    size_t n;
    void *user;
    /* The messages, by rising UID. */
    const struct reader_message *(*message)(void *user, size_t i);
    /* For each message one of these two is called, once. Their errors end the fetch. */
    enum err (*take)(void *user, size_t i, const struct imap_fetched *fetched);
    /* ERR_EXPUNGED, or ERR_IO with what the server has said. */
    enum err (*miss)(void *user, size_t i, enum err e, const char *reason);
};

/* A connection that is lost is replaced. If it is lost over one message each time, that message is missed: so Dovecot
 * refuses one that it cannot read. It is an error if very many messages in a row cannot be read. */
MUST_CHECK enum err imap_client_fetch(struct imap_client *c, const struct imap_client_fetch *fetch, struct buf *why);
