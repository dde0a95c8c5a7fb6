/* Brings into memory what a mover will send next (proto/base/kv_load.h). An account's bodies are scattered among those
 * of its shard, so each would otherwise cost several waits for the disk. */
#pragma once

#include "storage/driver/mover.h"

#define MOVER_LOAD_BYTES (2u * 1024 * 1024)

/* Before an email or a piece of its body is sent. Most calls find that an earlier one has loaded it. */
void mover_load_email(struct mover *m, const struct store *s, uint64_t email);
/* The rows of so many emails from m->keep on. */
void mover_load_numbers(const struct mover *m, const struct store *s, size_t emails);
/* The rows that a moving_walk gives behind `after`, until a page of them has this size. */
void mover_load_rows(const struct mover *m, const struct store *s, struct slice after, size_t page_bytes);
