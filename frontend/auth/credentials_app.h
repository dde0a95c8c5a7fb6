/* Application passwords. They have 130 random bits, so nobody can guess one from its SHA-256. Their form tells them
 * from other passwords: 26 of the letters a-z and the digits 2-7, with a "-" after each of the first four groups of
 * five. */
#pragma once

#include "proto/base/rng.h"
#include "proto/mail/login.h"

#define APP_PASSWORD_BYTES 30

/* With a NUL. */
void app_password_make(struct rng *rng, char out[APP_PASSWORD_BYTES + 1]);
/* Writes what somebody has typed in the form above: capitals, dashes and blanks do not count, and 1 and 0 stand for
 * l and o. False: it is no application password. The caller wipes `out` in either case. */
bool app_password_parse(struct slice typed, char out[APP_PASSWORD_BYTES + 1]);
void app_password_digest(struct slice password, uint8_t out[APP_PASSWORD_DIGEST_BYTES]);
/* NULL: it is none of these. */
const Pb__AppPassword *app_password_find(Pb__AppPassword *const *list, size_t n, struct slice password);
