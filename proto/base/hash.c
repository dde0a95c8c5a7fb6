#include "proto/base/hash.h"

#include <pthread.h>

#include "proto/base/bytes.h"
#include "proto/base/rng.h"

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#define CRC32C_ARM64 1
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

#define CRC32C_POLY_REFLECTED 0x82f63b78U

/* tables[k][b] is the checksum of byte b followed by k zero bytes: eight bytes a step. */
static uint32_t tables[8][256];
static pthread_once_t tables_once = PTHREAD_ONCE_INIT;

static void tables_fill(void)
{
    for (uint32_t b = 0; b < 256; b++) {
        uint32_t crc = b;
        for (int bit = 0; bit < 8; bit++) {
            crc = crc >> 1 ^ ((crc & 1) != 0 ? CRC32C_POLY_REFLECTED : 0);
        }
        tables[0][b] = crc;
    }
    for (uint32_t b = 0; b < 256; b++) {
        for (int k = 1; k < 8; k++) {
            uint32_t crc = tables[k - 1][b];
            tables[k][b] = crc >> 8 ^ tables[0][crc & 255];
        }
    }
}

uint32_t crc32c_portable(uint32_t crc, const void *p, size_t n)
{
    const uint8_t *at = p;
    (void)pthread_once(&tables_once, tables_fill);
    crc = ~crc;
    for (; n >= 8; n -= 8, at += 8) {
        uint64_t v = get_le64(at) ^ crc;
        crc = 0;
        for (unsigned k = 0; k < 8; k++) {
            crc ^= tables[7 - k][v >> (8 * k) & 255];
        }
    }
    for (; n > 0; n--, at++) {
        crc = crc >> 8 ^ tables[0][(crc ^ *at) & 255];
    }
    return ~crc;
}

#if defined(__x86_64__)
/* The instruction takes three cycles, but one can begin in each. So long input is summed as three lanes at a time. */
#define LANE_BYTES ((size_t)256)

/* lane_tables[k][b] is what a sum with byte b in place k becomes over LANE_BYTES zero bytes. */
static uint32_t lane_tables[4][256];
static pthread_once_t lane_tables_once = PTHREAD_ONCE_INIT;

__attribute__((target("sse4.2"))) static void lane_tables_fill(void)
{
    for (unsigned k = 0; k < 4; k++) {
        for (uint32_t b = 0; b < 256; b++) {
            uint64_t sum = b << 8 * k;
            for (size_t i = 0; i < LANE_BYTES; i += 8) {
                sum = _mm_crc32_u64(sum, 0);
            }
            lane_tables[k][b] = (uint32_t)sum;
        }
    }
}

/* The sum over two lanes, of which the second was summed from 0: a CRC is linear. */
static uint64_t lanes_join(uint64_t first, uint64_t second)
{
    return second ^ lane_tables[0][first & 255] ^ lane_tables[1][first >> 8 & 255] ^ lane_tables[2][first >> 16 & 255] ^
           lane_tables[3][first >> 24 & 255];
}

__attribute__((target("sse4.2"))) static uint64_t lanes_sum(uint64_t a, const uint8_t *at)
{
    uint64_t b = 0;
    uint64_t c = 0;
    for (size_t i = 0; i < LANE_BYTES; i += 8) {
        a = _mm_crc32_u64(a, get_le64(at + i));
        b = _mm_crc32_u64(b, get_le64(at + LANE_BYTES + i));
        c = _mm_crc32_u64(c, get_le64(at + 2 * LANE_BYTES + i));
    }
    return lanes_join(lanes_join(a, b), c);
}

/* Most input is a row of a few words, so the instructions around the sums count. */
__attribute__((target("sse4.2"))) static uint32_t short_sum(uint32_t crc, const uint8_t *at, size_t n)
{
    uint64_t wide = (uint32_t)~crc;
    for (size_t left = n / 32; left > 0; left--, at += 32) {
        wide = _mm_crc32_u64(_mm_crc32_u64(wide, get_le64(at)), get_le64(at + 8));
        wide = _mm_crc32_u64(_mm_crc32_u64(wide, get_le64(at + 16)), get_le64(at + 24));
    }
    if ((n & 16) != 0) {
        wide = _mm_crc32_u64(_mm_crc32_u64(wide, get_le64(at)), get_le64(at + 8));
        at += 16;
    }
    if ((n & 8) != 0) {
        wide = _mm_crc32_u64(wide, get_le64(at));
        at += 8;
    }
    crc = (uint32_t)wide;
    if ((n & 4) != 0) {
        crc = _mm_crc32_u32(crc, get_le32(at));
        at += 4;
    }
    if ((n & 2) != 0) {
        crc = _mm_crc32_u16(crc, get_le16(at));
        at += 2;
    }
    if ((n & 1) != 0) {
        crc = _mm_crc32_u8(crc, *at);
    }
    return ~crc;
}

__attribute__((target("sse4.2"), noinline)) static uint32_t long_sum(uint32_t crc, const uint8_t *at, size_t n)
{
    uint64_t wide = (uint32_t)~crc;
    (void)pthread_once(&lane_tables_once, lane_tables_fill);
    for (; n >= 3 * LANE_BYTES; n -= 3 * LANE_BYTES, at += 3 * LANE_BYTES) {
        wide = lanes_sum(wide, at);
    }
    return short_sum(~(uint32_t)wide, at, n);
}

uint32_t crc32c(uint32_t crc, const void *p, size_t n)
{
    if (!__builtin_cpu_supports("sse4.2")) {
        return crc32c_portable(crc, p, n);
    }
    if (n < 3 * LANE_BYTES) {
        return short_sum(crc, p, n);
    }
    return long_sum(crc, p, n);
}
#elif defined(CRC32C_ARM64)
__attribute__((target("+crc"))) static uint32_t instruction_sum(uint32_t crc, const uint8_t *at, size_t n)
{
    crc = ~crc;
    for (; n >= 8; n -= 8, at += 8) {
        crc = __crc32cd(crc, get_le64(at));
    }
    for (; n > 0; n--, at++) {
        crc = __crc32cb(crc, *at);
    }
    return ~crc;
}

/* Debian compiles for ARMv8.0, where the instruction is optional. */
uint32_t crc32c(uint32_t crc, const void *p, size_t n)
{
    if ((getauxval(AT_HWCAP) & HWCAP_CRC32) == 0) {
        return crc32c_portable(crc, p, n);
    }
    return instruction_sum(crc, p, n);
}
#else
uint32_t crc32c(uint32_t crc, const void *p, size_t n)
{
    return crc32c_portable(crc, p, n);
}
#endif

static uint64_t rotl(uint64_t x, unsigned k)
{
    return x << k | x >> (64 - k);
}

static void sip_rounds(uint64_t v[4], int rounds)
{
    for (; rounds > 0; rounds--) {
        v[0] += v[1];
        v[1] = rotl(v[1], 13) ^ v[0];
        v[0] = rotl(v[0], 32);
        v[2] += v[3];
        v[3] = rotl(v[3], 16) ^ v[2];
        v[0] += v[3];
        v[3] = rotl(v[3], 21) ^ v[0];
        v[2] += v[1];
        v[1] = rotl(v[1], 17) ^ v[2];
        v[2] = rotl(v[2], 32);
    }
}

static void sip_word(uint64_t v[4], uint64_t m)
{
    v[3] ^= m;
    sip_rounds(v, 2);
    v[0] ^= m;
}

/* Aumasson and Bernstein, "SipHash: a fast short-input PRF". */
uint64_t siphash24(const uint8_t key[16], const void *p, size_t n)
{
    const uint8_t *at = p;
    uint64_t k0 = get_le64(key);
    uint64_t k1 = get_le64(key + 8);
    uint64_t v[4] = {k0 ^ 0x736f6d6570736575U, k1 ^ 0x646f72616e646f6dU, k0 ^ 0x6c7967656e657261U,
                     k1 ^ 0x7465646279746573U};
    uint64_t last = (uint64_t)n << 56;
    for (; n >= 8; n -= 8, at += 8) {
        sip_word(v, get_le64(at));
    }
    for (size_t i = 0; i < n; i++) {
        last |= (uint64_t)at[i] << (8 * i);
    }
    sip_word(v, last);
    v[2] ^= 0xff;
    sip_rounds(v, 4);
    return v[0] ^ v[1] ^ v[2] ^ v[3];
}

static uint8_t table_key[16];
static pthread_once_t table_key_once = PTHREAD_ONCE_INIT;

static void table_key_draw(void)
{
    rng_fill(rng_system(), table_key, sizeof(table_key));
}

uint64_t hash_table_key(const void *p, size_t n)
{
    (void)pthread_once(&table_key_once, table_key_draw);
    return siphash24(table_key, p, n);
}

uint64_t hash_stable(const void *p, size_t n)
{
    const uint8_t *at = p;
    uint64_t h = 0xcbf29ce484222325U;
    for (size_t i = 0; i < n; i++) {
        h = (h ^ at[i]) * 0x100000001b3U;
    }
    /* FNV leaves the high bits weak for short input; this is MurmurHash3's 64-bit finalizer. */
    h = (h ^ h >> 33) * 0xff51afd7ed558ccdU;
    h = (h ^ h >> 33) * 0xc4ceb9fe1a85ec53U;
    return h ^ h >> 33;
}
