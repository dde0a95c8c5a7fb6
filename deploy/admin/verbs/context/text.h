/* Texts that verbs put together. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/phrase.h"

/* Whether a control character is at the start (C0, DEL, or C1 in UTF-8), which could command a terminal. */
bool verb_text_is_control(struct slice text);
/* Whether it has no control characters. */
bool verb_printable(const char *text);
/* Text that a user wrote, for a note: control characters become question marks, so that it stays within its line. It is
 * the text itself or lies in the arena; "?" without memory. */
const char *verb_safe(struct arena *arena, const char *text);
/* The same for the text and all arguments of a phrase. */
const struct phrase *verb_safe_phrase(struct arena *arena, const struct phrase *p);
/* A parameter as messages and the audit log spell it: "--messages-hour". */
const char *verb_option_name(const char *param, char out[64]);

/* What `describe` appends, without spaces at its ends. NULL if that fails, or the arena is full. */
const char *verb_text_of(struct arena *arena, enum err (*describe)(const void *of, struct buf *out), const void *of);
