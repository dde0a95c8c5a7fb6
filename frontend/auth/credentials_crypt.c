/* The forms of hashes that name their own method: those of crypt(5), and Argon2's PHC strings. */
#include "frontend/auth/credentials_hash.h"

#include "proto/base/piece.h"

/* Anybody can make a frontend check a password. Each bound is a few seconds of a core at most. */
#define BCRYPT_COST_MAX 15
#define SHA_ROUNDS_MAX 2000000
#define MEMORY_KIB_MAX (256 * 1024)
#define ARGON2_WORK_KIB_MAX (2 * 1024 * 1024) /* memory times passes */
#define ARGON2_LANES_MAX 16

#define BCRYPT_COST_COSTLY 13
#define SHA_ROUNDS_COSTLY 700000
#define MEMORY_KIB_COSTLY (64 * 1024)
#define ARGON2_WORK_KIB_COSTLY (512 * 1024)

#define BCRYPT_COST_STRONG 8
#define ARGON2_WORK_KIB_STRONG (8 * 1024)
#define DES_BYTES 13
#define EXTENDED_DES_BYTES 20

static const char crypt_digits[] = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
static const char base64_digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* 64 for what is no digit. */
static uint64_t digit_value(const char *digits, uint8_t c)
{
    return slice_find(slice_make(digits, 64), c);
}

static bool is_digits(struct slice text, const char *digits, size_t n_min, size_t n_max)
{
    for (size_t i = 0; i < text.n; i++) {
        if (digit_value(digits, text.p[i]) == 64) {
            return false;
        }
    }
    return text.n >= n_min && text.n <= n_max;
}

/* Takes name "=" number and the separator off the text. crypt(3) and libargon2 refuse a zero before a number. */
static enum err parameter_take(struct slice *io_text, const char *name, uint8_t separator, uint64_t *out)
{
    struct slice value = piece_cut(io_text, separator);
    if (!slice_eq_str(piece_cut(&value, '='), name) || value.n == 0 || value.p[0] == '0') {
        return ERR_INVAL;
    }
    return slice_u64(value, out);
}

static enum err at_most(uint64_t cost, uint64_t cost_max)
{
    if (cost > cost_max) {
        return ERR_LIMIT;
    }
    return OK;
}

/* salt "$" hash. crypt(3) would cut a longer salt, and refuses some characters. */
static enum err salted_check(struct slice rest, size_t salt_bytes_max, size_t hash_bytes)
{
    struct slice salt = piece_cut(&rest, '$');
    for (size_t i = 0; i < salt.n; i++) {
        if (strchr("!*;\\", salt.p[i]) != NULL) {
            return ERR_INVAL;
        }
    }
    if (salt.n > salt_bytes_max || !is_digits(rest, crypt_digits, hash_bytes, hash_bytes)) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err md5_check(struct slice rest, struct password_hash *h)
{
    h->weak = true;
    return salted_check(rest, 8, 22);
}

/* ["rounds=" number "$"] salt "$" hash */
static enum err sha_check(struct slice rest, size_t hash_bytes, struct password_hash *h)
{
    uint64_t rounds = 5000;
    if (rest.n > 7 && slice_eq_str(slice_sub(rest, 0, 7), "rounds=")) {
        TRY(parameter_take(&rest, "rounds", '$', &rounds));
    }
    if (rounds < 1000) {
        return ERR_INVAL;
    }
    TRY(salted_check(rest, 16, hash_bytes));
    h->costly = rounds > SHA_ROUNDS_COSTLY;
    return at_most(rounds, SHA_ROUNDS_MAX);
}

static enum err sha256_check(struct slice rest, struct password_hash *h)
{
    return sha_check(rest, 43, h);
}

static enum err sha512_check(struct slice rest, struct password_hash *h)
{
    return sha_check(rest, 86, h);
}

/* 2DIGIT "$" salt hash */
static enum err bcrypt_check(struct slice rest, struct password_hash *h)
{
    uint64_t cost;
    struct slice digits = piece_cut(&rest, '$');
    TRY(slice_u64(digits, &cost));
    if (digits.n != 2 || cost < 4 || !is_digits(rest, crypt_digits, 53, 53)) {
        return ERR_INVAL;
    }
    h->weak = cost < BCRYPT_COST_STRONG;
    h->costly = cost > BCRYPT_COST_COSTLY;
    return at_most(cost, BCRYPT_COST_MAX);
}

/* scrypt and yescrypt take 128 * N * r bytes. */
static enum err blocks_check(uint64_t n_log2, uint64_t r, struct password_hash *h)
{
    if (n_log2 < 2 || r == 0) {
        return ERR_INVAL;
    }
    TRY(at_most(n_log2, 30));
    h->costly = (r << n_log2) / 8 > MEMORY_KIB_COSTLY;
    return at_most((r << n_log2) / 8, MEMORY_KIB_MAX);
}

/* flavour N r "$" salt "$" hash. More parameters, or N and r of several digits, only raise the cost. */
static enum err yescrypt_check(struct slice rest, struct password_hash *h)
{
    struct slice cost = piece_cut(&rest, '$');
    struct slice salt = piece_cut(&rest, '$');
    if (!is_digits(cost, crypt_digits, 3, 32) || strchr("./j", cost.p[0]) == NULL ||
        !is_digits(salt, crypt_digits, 0, 86) || salt.n % 4 == 1 || !is_digits(rest, crypt_digits, 43, 43)) {
        return ERR_INVAL;
    }
    TRY(at_most(cost.n, 3));
    TRY(at_most(digit_value(crypt_digits, cost.p[2]), 47));
    return blocks_check(digit_value(crypt_digits, cost.p[1]) + 1, digit_value(crypt_digits, cost.p[2]) + 1, h);
}

/* Five digits, the lowest first. */
static uint64_t scrypt_number(const uint8_t *p)
{
    uint64_t value = 0;
    for (unsigned i = 0; i < 5; i++) {
        value |= digit_value(crypt_digits, p[i]) << 6 * i;
    }
    return value;
}

/* N r p salt "$" hash */
static enum err scrypt_check(struct slice rest, struct password_hash *h)
{
    struct slice head = piece_cut(&rest, '$');
    if (!is_digits(head, crypt_digits, 11, 97) || !is_digits(rest, crypt_digits, 43, 43)) {
        return ERR_INVAL;
    }
    uint64_t r = scrypt_number(head.p + 1);
    uint64_t p = scrypt_number(head.p + 6);
    TRY(at_most(p, 4));
    return blocks_check(digit_value(crypt_digits, head.p[0]), r * p, h);
}

/* base64 without padding, whose unused bits are zero. */
static bool is_phc_bytes(struct slice text, size_t n_min)
{
    static const uint64_t unused_bits[] = {0, 0, 15, 3};
    return is_digits(text, base64_digits, n_min, 172) && text.n % 4 != 1 &&
           (digit_value(base64_digits, text.p[text.n - 1]) & unused_bits[text.n % 4]) == 0;
}

/* ["v=" version "$"] "m=" KiB ",t=" passes ",p=" lanes "$" salt "$" hash */
static enum err argon2_check(struct slice rest, struct password_hash *h)
{
    uint64_t version = 16;
    uint64_t memory_kib, passes, lanes;
    h->kind = HASH_ARGON2;
    if (slice_istarts_with(rest, "v=")) {
        TRY(parameter_take(&rest, "v", '$', &version));
    }
    TRY(parameter_take(&rest, "m", ',', &memory_kib));
    TRY(parameter_take(&rest, "t", ',', &passes));
    TRY(parameter_take(&rest, "p", '$', &lanes));
    struct slice salt = piece_cut(&rest, '$');
    /* A hash has any length, so only the usual ones are taken: another one was most likely cut. */
    bool whole = rest.n == 22 || rest.n == 32 || rest.n == 43 || rest.n == 86;
    if ((version != 16 && version != 19) || memory_kib / 8 < lanes || !is_phc_bytes(salt, 11) || !whole ||
        !is_phc_bytes(rest, 22)) {
        return ERR_INVAL;
    }
    TRY(at_most(lanes, ARGON2_LANES_MAX));
    TRY(at_most(memory_kib, MEMORY_KIB_MAX));
    TRY(at_most(passes, ARGON2_WORK_KIB_MAX / memory_kib));
    h->costly = memory_kib > MEMORY_KIB_COSTLY || memory_kib * passes > ARGON2_WORK_KIB_COSTLY;
    h->weak = memory_kib * passes < ARGON2_WORK_KIB_STRONG;
    return OK;
}

static const struct crypt_method {
    const char *prefix;
    const char *scheme;
    enum err (*check)(struct slice rest, struct password_hash *h);
} methods[] = {
    {"$1$", "MD5-CRYPT", md5_check},          {"$5$", "SHA256-CRYPT", sha256_check},
    {"$6$", "SHA512-CRYPT", sha512_check},    {"$2a$", "BLF-CRYPT", bcrypt_check},
    {"$2b$", "BLF-CRYPT", bcrypt_check},      {"$2y$", "BLF-CRYPT", bcrypt_check},
    {"$y$", "YESCRYPT", yescrypt_check},      {"$gy$", "GOST-YESCRYPT", yescrypt_check},
    {"$7$", "SCRYPT", scrypt_check},          {"$argon2i$", "ARGON2I", argon2_check},
    {"$argon2id$", "ARGON2ID", argon2_check},
};

static const struct crypt_method *method_of(struct slice text)
{
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        if (slice_eq_str(slice_sub(text, 0, strlen(methods[i].prefix)), methods[i].prefix)) {
            return &methods[i];
        }
    }
    return NULL;
}

bool hash_crypt_known(struct slice text)
{
    return method_of(text) != NULL;
}

enum err hash_crypt_check(struct password_hash *h)
{
    struct slice text = slice_make(h->text, h->text_n);
    const struct crypt_method *m = method_of(text);
    h->kind = HASH_CRYPT;
    h->weak = m == NULL;
    if (m != NULL) {
        h->scheme = m->scheme;
        return m->check(slice_sub(text, strlen(m->prefix), text.n), h);
    }
    if (text.p[0] == '$' || (text.p[0] == '_' && text.n == EXTENDED_DES_BYTES)) {
        return ERR_UNSUPPORTED;
    }
    /* The last digit has four bits. That tells most clear passwords of this length from a hash. */
    h->scheme = "DES-CRYPT";
    if (!is_digits(text, crypt_digits, DES_BYTES, DES_BYTES) || digit_value(crypt_digits, text.p[12]) % 4 != 0) {
        return ERR_INVAL;
    }
    return OK;
}
