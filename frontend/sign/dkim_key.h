/* DKIM keys: made, imported, published and used. Calls take up to a second of CPU, so none is for an event loop.
 * ERR_CORRUPT: a stored key cannot be used. */
#pragma once

#include <openssl/base.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/setting.pb-c.h"

#define DKIM_RSA_BITS 2048

/* "rsa" or "ed25519", as the k= tag has it. */
const char *dkim_key_type(const Pb__DkimKey *key);
/* Labels of letters, digits, '-' and '_', 63 bytes in all. */
bool dkim_selector_valid(const char *selector);

/* Gives the key, whose algorithm is set, a new private_key in the arena. */
MUST_CHECK enum err dkim_key_generate(struct arena *arena, Pb__DkimKey *key);
/* Sets algorithm and private_key from a key file of another signer: PKCS #1 or #8 as PEM, DER or bare base64, or an
 * Ed25519 seed in base64. ERR_INVAL with the reason in why. */
MUST_CHECK enum err dkim_key_import(struct slice file, struct arena *arena, Pb__DkimKey *key, struct buf *why);
/* Appends the text of its TXT record. */
MUST_CHECK enum err dkim_key_record(const Pb__DkimKey *key, struct buf *out);

/* The caller frees it by EVP_PKEY_free. */
MUST_CHECK enum err dkim_key_parse(const Pb__DkimKey *key, EVP_PKEY **out);
/* Appends the signature of a SHA-256 hash, in base64. */
MUST_CHECK enum err dkim_key_sign(EVP_PKEY *key, struct slice hash, struct buf *out);
