#include "proto/base/rng.h"

#include <errno.h>
#include <pthread.h>
#include <sys/random.h>

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/minmax.h"

#define AHEAD_BYTES 512
#define DRAW_BYTES_MAX 16 /* of what was read ahead: ids. Keys come straight from the kernel */

/* Each request draws an id or two, so a thread reads many with one system call. */
static _Thread_local struct {
    uint8_t bytes[AHEAD_BYTES];
    size_t left;
} ahead;

static void kernel_fill(void *p, size_t n)
{
    uint8_t *at = p;
    while (n > 0) {
        ssize_t got = getrandom(at, n, 0);
        if (got < 0) {
            ASSERT(errno == EINTR);
            continue;
        }
        at += got;
        n -= (size_t)got;
    }
}

static void ahead_drop(void)
{
    explicit_bzero(&ahead, sizeof(ahead));
}

/* A child must not draw the same bytes as its parent. */
static void fork_handler_add(void)
{
    int rc = pthread_atfork(NULL, NULL, ahead_drop);
    ASSERT(rc == 0);
}

static void system_fill(struct rng *r, void *p, size_t n)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)r;
    if (n == 0 || n > DRAW_BYTES_MAX) {
        kernel_fill(p, n);
        return;
    }
    if (ahead.left < n) {
        (void)pthread_once(&once, fork_handler_add);
        kernel_fill(ahead.bytes, AHEAD_BYTES);
        ahead.left = AHEAD_BYTES;
    }
    ahead.left -= n;
    memcpy(p, ahead.bytes + ahead.left, n);
    explicit_bzero(ahead.bytes + ahead.left, n);
}

struct rng *rng_system(void)
{
    static struct rng kernel = {.fill = system_fill};
    return &kernel;
}

static uint64_t rng_rotl(uint64_t x, unsigned k)
{
    return x << k | x >> (64 - k);
}

/* xoshiro256** 1.0 (Blackman and Vigna). */
static uint64_t xoshiro_next(uint64_t s[4])
{
    uint64_t result = rng_rotl(s[1] * 5, 7) * 9;
    uint64_t t = s[1] << 17;
    s[2] ^= s[0];
    s[3] ^= s[1];
    s[1] ^= s[2];
    s[0] ^= s[3];
    s[2] ^= t;
    s[3] = rng_rotl(s[3], 45);
    return result;
}

static void seeded_fill(struct rng *r, void *p, size_t n)
{
    uint8_t *at = p;
    while (n > 0) {
        uint8_t word[8];
        size_t take = size_min(n, sizeof(word));
        put_le64(word, xoshiro_next(r->s));
        memcpy(at, word, take);
        at += take;
        n -= take;
    }
}

/* splitmix64, which never gives the all-zero state. */
void rng_seeded_init(struct rng *r, uint64_t seed)
{
    r->fill = seeded_fill;
    for (size_t i = 0; i < 4; i++) {
        seed += 0x9e3779b97f4a7c15U;
        uint64_t z = seed;
        z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9U;
        z = (z ^ z >> 27) * 0x94d049bb133111ebU;
        r->s[i] = z ^ z >> 31;
    }
}

uint64_t rng_u64(struct rng *r)
{
    uint8_t word[8];
    rng_fill(r, word, sizeof(word));
    return get_le64(word);
}

uint64_t rng_below(struct rng *r, uint64_t bound)
{
    ASSERT(bound > 0);
    /* Rejects the lowest 2^64 mod bound values, which would make some results more likely. */
    uint64_t reject_below = (0 - bound) % bound;
    uint64_t v = rng_u64(r);
    while (v < reject_below) {
        v = rng_u64(r);
    }
    return v % bound;
}

struct u128 rng_u128(struct rng *r)
{
    struct u128 v;
    rng_fill(r, v.b, sizeof(v.b));
    return v;
}
