/* The secrets of the API: tokens, and the codes of TOTP (RFC 6238, with SHA-1, 6 digits and steps of 30 seconds). */
#pragma once

#include "proto/base/rng.h"
#include "proto/base/slice.h"

#define TOKEN_ID_DIGITS 16
#define TOKEN_TEXT_BYTES (3 + TOKEN_ID_DIGITS + 64) /* "pb_", then the id and 256 random bits in hexadecimal */
#define TOKEN_DIGEST_BYTES 32

struct token_secret {
    uint64_t id; /* never 0 */
    char text[TOKEN_TEXT_BYTES + 1];
    uint8_t digest[TOKEN_DIGEST_BYTES];
};

void token_secret_make(struct rng *rng, struct token_secret *out);
/* The id in a token's text; 0 if the text has another form. */
uint64_t token_secret_id(struct slice text);
/* The same for the digits of an id. */
uint64_t token_id_parse(struct slice digits);
/* What is stored of a secret. */
void token_digest_make(struct slice text, uint8_t out[TOKEN_DIGEST_BYTES]);
/* Takes constant time. */
bool token_secret_matches(struct slice text, struct slice digest);

#define TOTP_SECRET_BYTES 20
#define TOTP_SECRET_SYMBOLS 32
#define TOTP_STEP_S 30

/* In base32, as authenticator apps take it. */
void totp_secret_text(const uint8_t secret[TOTP_SECRET_BYTES], char out[TOTP_SECRET_SYMBOLS + 1]);
/* The step behind `after` that has this code, among the step of now_s and its two neighbours; 0 if there is none. The
 * code may have spaces. */
uint64_t totp_step_find(struct slice secret, struct slice code, int64_t now_s, uint64_t after);

#define RECOVERY_CODE_BYTES 19 /* 80 random bits, as "k3vq-7hxm-a2pd-w9rt" */

void recovery_code_make(struct rng *rng, char out[RECOVERY_CODE_BYTES + 1]);
/* Capitals, dashes and spaces make no difference. */
void recovery_code_digest(struct slice code, uint8_t out[TOKEN_DIGEST_BYTES]);
