/* The IMAP frontend's half of FETCH: a page of storage, decoded and written as responses. */
#pragma once

#include <stdint.h>

/* items: of the command; columns: what they need from storage */
void *fetch_open(const char *items, uint32_t columns);
void fetch_run(void *state);
void fetch_close(void *state);
