/* The RSA keys that were used last, by their text in DNS. Most mail is signed with a few keys, and reading one takes a
 * third as long as using it. DNS is asked all the same, so a key that is withdrawn is not used. Thread-safe. */
#pragma once

#include <openssl/rsa.h>

#include "proto/base/slice.h"

/* NULL: it is not kept. Otherwise the caller has a reference, for RSA_free. */
RSA *rsa_keys_find(struct slice text);
/* Takes a reference of its own. Another key may be forgotten for it. */
void rsa_keys_keep(struct slice text, RSA *key);
