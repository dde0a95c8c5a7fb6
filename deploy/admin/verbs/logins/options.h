/* The parameters that masters, application passwords and tokens have in common, and their words. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/mail/login.h"

#define VERB_PROTOCOLS_MAX 4

/* Checks for a descriptor. */
MUST_CHECK enum err verb_label_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out);
MUST_CHECK enum err verb_protocols_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out);
/* An age, or a time to come. Its number is in Unix seconds. */
MUST_CHECK enum err verb_expires_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out);

/* The LOGIN_* bits of the parameter `protocols`. */
uint32_t verb_protocols(const struct verb *v);
/* The result points into `room`. */
struct verb_texts verb_protocol_names(uint32_t protocols, char *room[VERB_PROTOCOLS_MAX]);
/* In the arena; NULL without memory. */
const char *verb_protocol_words(struct verb *v, uint32_t protocols);
const char *verb_texts_join(struct verb *v, struct verb_texts texts, const char *between);
