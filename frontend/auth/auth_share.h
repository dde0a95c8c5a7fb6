/* Logins that one frontend has verified are known to all: the leader of the account's shard remembers a digest of the
 * password (storage/method/read/login.c), and a frontend asks for it before it makes a hash. Frontends that are
 * restarted let their users in again at once, where Argon2id would take a core 25 ms for each.
 *
 * The same goes for the addresses that a user has logged in from (auth_limits.h), so that password guessing from an
 * office's address cannot lock the office out after a frontend's restart. A leader stores them as digests too, each
 * under its own key.
 *
 * digest = HMAC-SHA-256(key, account, password), key from the file `auth.key_file`, which only frontends can read. It
 * is kept with the version of the credentials that the password was compared with, and good for no other. Limits of
 * wrong passwords are asked first (auth_limits.h), and a wrong digest counts as a wrong password. What an attacker
 * could learn:
 *
 * - from a storage node's memory: digests without the key: nothing, not even whether two users have the same password.
 *   A node that is taken over could say yes to any digest; it has the mail and the credentials in any case;
 * - from its disk, a log or a backup: nothing, digests are never there;
 * - from the key file alone: nothing;
 * - from a frontend that is taken over: the passwords of the users who log in there. With its key and certificate it
 *   can ask a leader whether a digest is right. That is quicker than Argon2id, so a leader forgets a digest after 20
 *   wrong ones, until the user logs in again (proto/base/verified.h): less than what can be tried against the Argon2id
 *   hash, which a frontend gets as well. It can also publish a digest of its own choice, which opens the account on all
 *   frontends until auth.cache_lifetime is over, the password is changed, or the key: after a break-in make a new key;
 * - from the key together with a leader's memory: guesses at the speed of HMAC against the users who logged in within
 *   auth.cache_lifetime. That takes both machines: keep the key off storage nodes. */
#pragma once

#include "frontend/auth/credentials.h"
#include "frontend/backend/backend.h"
#include "proto/base/verified.h"

/* Reads the key. *out_shared is false, and the key drawn for this process, when path is empty or names no file. ERR_IO,
 * ERR_INVAL (too short to be a secret), ERR_LIMIT: with the reason in why. */
MUST_CHECK enum err auth_key_load(const char *path, uint8_t out[CREDENTIALS_KEY_BYTES], bool *out_shared,
                                  struct buf *why);

/* What an account's leader says of a digest. */
struct auth_shared {
    uint64_t version; /* of the account's credentials now */
    enum verified_match match;
    uint64_t since_ms; /* SAME: when it was verified */
};

/* On a fiber. If v->version is 0, asks the leader whether it knows v's digest. Otherwise tells the leader that v was
 * verified, and learns the credentials' version. Both set the account's namespace. ERR_UNSUPPORTED: the node's program
 * is older. */
MUST_CHECK enum err auth_share_lookup(struct backend *b, struct account_ref *account, const struct verified *v,
                                      struct arena *arena, struct auth_shared *out);
/* Only tells the leader of v. False: it did not answer within a second, and has to be told another time. */
bool auth_share_publish(struct backend *b, const struct account_ref *account, const struct verified *v,
                        struct arena *arena);

/* v as it is sent; the digest stays in v. */
Pb__Login auth_share_login(const struct verified *v, uint64_t now_ms);

/* A thread that tells each new leader what this frontend has verified: leaders keep that in memory only. */
struct auth_resend;
MUST_CHECK enum err auth_resend_open(struct backend *b, struct verified_table *own, struct auth_resend **out);
void auth_resend_close(struct auth_resend *t);
