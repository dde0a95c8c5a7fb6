/* Smarthosts as an operator names them, in the configuration and in `ctl route add`. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/setting.pb-c.h"

#define SMARTHOSTS_MAX 8
#define SMARTHOST_IMPLICIT_TLS_PORT 465

/* What is not given is "". */
struct smarthost_options {
    const char *list; /* "a.example:587, smtps://b.example" */
    const char *tls;  /* verify, require, may or off */
    const char *user;
    const char *password_file;
    /* Appends the bytes of the password file. NULL: the file is opened by its name. */
    enum err (*read)(void *reader, struct buf *out, struct buf *why);
    void *reader;
};

/* Reads the password, and sets the route's smarthosts; one that names no port gets 0. ERR_INVAL, ERR_IO, ERR_LIMIT with
 * the reason in why. */
MUST_CHECK enum err smarthosts_parse(const struct smarthost_options *options, struct arena *arena, Pb__Route *route,
                                     struct buf *why);
/* The same checks, but the password file is not opened. */
MUST_CHECK enum err smarthosts_check(const struct smarthost_options *options, struct buf *why);

#define PASSWORD_FILE_BYTES_MAX 8192 /* file_read needs room for a block more than the file has */
/* Of the bytes of a file with the password for another server, leaves only the password in `text`. ERR_INVAL. */
MUST_CHECK enum err password_file_trim(const char *path, struct buf *text, struct buf *why);
