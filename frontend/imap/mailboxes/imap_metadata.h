/* Shared by GETMETADATA and SETMETADATA (RFC 5464). */
#pragma once

#include "frontend/imap/session/imap_session.h"
#include "proto/mail/metadata.h"
#include "proto/schema/metadata.pb-c.h"

/* This entry is not stored: it is a mailbox's special use (RFC 6154, 4). */
#define IMAP_SPECIAL_USE_ENTRY "/private/specialuse"

/* The cluster's level allows METADATA. */
bool imap_metadata_capable(const struct imap_session *s);

/* A mailbox, or "" for the server. */
bool imap_parse_metadata_mailbox(struct imap_cursor *c, char **out);
/* An entry's name that `is_fit`. */
bool imap_parse_entry(struct imap_cursor *c, bool (*is_fit)(struct slice name), char **out);
