/* Shared by the files of the store of scripts. */
#pragma once

#include "frontend/sieve_host/script_store.h"
#include "proto/mail/script.h"
#include "proto/schema/script.pb-c.h"

/* For one request and its reply. */
#define SCRIPT_CALL_ARENA_BYTES (1024 * 1024)
/* How often a script that others keep replacing is read or written from its start. */
#define SCRIPT_TRIES_MAX 8

/* A script's text or its program, whole and of one version. */
struct script_reading {
    uint64_t version;
    char name[SCRIPT_NAME_BYTES_MAX + 1];
    struct buf bytes; /* empty if the request has named this version */
};

struct script_reading script_reading_make(void);
void script_reading_fini(struct script_reading *r);
/* The request's account and offset are filled in here. ERR_NOTFOUND. */
MUST_CHECK enum err script_store_read(struct backend *b, struct account_ref *a, Pb__ReadScript req,
                                      struct script_reading *out);

/* Waits until no frontend can have an answer from before the flag, which the user has. */
void script_store_flag_await(struct backend *b, const struct account_ref *a);
