/* What is remembered of a password that was verified: HMAC-SHA-256 over account and password, under the key of this
 * process or of all frontends (auth_share.h). */
#pragma once

#include "proto/base/id.h"
#include "proto/base/slice.h"

#define CREDENTIALS_KEY_BYTES 32

void credentials_fingerprint(const uint8_t key[CREDENTIALS_KEY_BYTES], struct account_id account, struct slice password,
                             uint8_t out[32]);
/* A key from a text that may be guessed: its Argon2id. The salt has 8 bytes or more. Blocks for tens of ms. ERR_NOMEM.
 */
MUST_CHECK enum err credentials_stretch(struct slice text, struct slice salt, uint8_t out[CREDENTIALS_KEY_BYTES]);
/* A key from the text of a secret. */
void credentials_key(struct slice secret, uint8_t out[CREDENTIALS_KEY_BYTES]);
