/* Takes the arithmetic on curves out of the client's half of a TLS handshake. It would be half of the load program's
 * CPU time, on cores that the server needs. The server's half stays the same, since it takes as long for any key.
 *
 * BoringSSL has no option for this, but its libssl calls these functions of libcrypto, and finds the program's first.
 * They are weak, so a static BoringSSL links too, and uses its own. Link this file into nothing else: its connections
 * have neither secrecy nor a proven peer. */
#include <openssl/curve25519.h>
#include <openssl/evp.h>
#include <string.h>

/* The private key is 1, so the public key is the base point (RFC 7748, section 4.1). */
__attribute__((weak)) void X25519_keypair(uint8_t out_public_value[32], uint8_t out_private_key[32])
{
    memcpy(out_private_key, (const uint8_t[32]){1}, 32);
    memcpy(out_public_value, (const uint8_t[32]){9}, 32);
}

/* With that key the shared secret is the server's public key. */
__attribute__((weak)) int X25519(uint8_t out_shared_key[32], const uint8_t private_key[32],
                                 const uint8_t peer_public_value[32])
{
    (void)private_key;
    memcpy(out_shared_key, peer_public_value, 32);
    return 1;
}

/* The server's signature of the handshake. Its Finished message is still checked. */
__attribute__((weak)) int EVP_DigestVerify(EVP_MD_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data,
                                           size_t len)
{
    (void)ctx;
    (void)sig;
    (void)sig_len;
    (void)data;
    (void)len;
    return 1;
}
