/* Makes a test program hash new passwords at Argon2's lowest cost. The linker redirects the call (--wrap), so the
 * installed program has neither this code nor a setting for it. A stored hash names its own cost, so both programs
 * verify each other's hashes. */
#include <argon2.h>

__typeof__(argon2id_hash_encoded) __real_argon2id_hash_encoded, __wrap_argon2id_hash_encoded;

int __wrap_argon2id_hash_encoded(uint32_t passes, uint32_t memory_kib, uint32_t lanes, const void *password,
                                 size_t password_bytes, const void *salt, size_t salt_bytes, size_t hash_bytes,
                                 char *out, size_t out_bytes)
{
    (void)passes;
    (void)memory_kib;
    return __real_argon2id_hash_encoded(ARGON2_MIN_TIME, ARGON2_MIN_MEMORY * lanes, lanes, password, password_bytes,
                                        salt, salt_bytes, hash_bytes, out, out_bytes);
}
