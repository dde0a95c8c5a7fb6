#include "bench/load/day/inputs.h"

#include <math.h>
#include <stdio.h>

#include "bench/load/die.h"
#include "proto/base/file.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

enum { ACCOUNTS_MAX = 100000, MESSAGES_MAX = 100000, LINE_BYTES = 128 };

static struct slice read_whole(const char *folder, const char *name, struct buf *out)
{
    char path[1024];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    if (file_read(path, out, NULL) != OK || out->len == 0) {
        die("cannot read %s", path);
    }
    return buf_slice(out);
}

static void take_line(struct slice *rest, char out[LINE_BYTES])
{
    size_t n = slice_find(slice_sub(*rest, 0, LINE_BYTES - 1), '\n');
    (void)snprintf(out, LINE_BYTES, "%.*s", (int)n, (const char *)rest->p);
    *rest = slice_sub(*rest, n + 1, rest->n);
}

static void read_accounts(struct inputs *in, const char *folder)
{
    SCOPED_BUF(text, SIZE_MAX / 2);
    double weights = 0;
    for (struct slice rest = read_whole(folder, "accounts", &text); rest.n > 0; in->accounts_n++) {
        char line[LINE_BYTES];
        unsigned messages;
        struct account *a = &in->accounts[in->accounts_n];
        take_line(&rest, line);
        if (in->accounts_n == ACCOUNTS_MAX || sscanf(line, "%u %63s", &messages, a->password) != 2) {
            die("%s/accounts: line %zu is malformed, or one too many", folder, in->accounts_n + 1);
        }
        weights += sqrt(messages);
        a->weights = weights;
        a->number = in->accounts_n + 1;
    }
}

static void read_pool(struct inputs *in, const char *folder)
{
    for (struct slice rest = read_whole(folder, "pool", &in->pool); rest.n > 0; in->messages_n++) {
        char line[LINE_BYTES];
        size_t bytes;
        unsigned filed;
        struct pool_message *m = &in->messages[in->messages_n];
        take_line(&rest, line);
        if (in->messages_n == MESSAGES_MAX ||
            sscanf(line, "%zu %zu %u %31s", &bytes, &m->from_bytes, &filed, m->word) != 4 || bytes > rest.n) {
            die("%s/pool: message %zu is malformed, or one too many", folder, in->messages_n + 1);
        }
        m->filed = filed != 0;
        m->octets = slice_sub(rest, 0, bytes);
        rest = slice_sub(rest, bytes, rest.n);
    }
}

void inputs_init(struct inputs *in, const char *folder)
{
    *in = (struct inputs){.accounts = mem_calloc(ACCOUNTS_MAX, sizeof(*in->accounts)),
                          .messages = mem_calloc(MESSAGES_MAX, sizeof(*in->messages))};
    if (in->accounts == NULL || in->messages == NULL) {
        die("no memory for accounts");
    }
    buf_init(&in->pool, SIZE_MAX / 2);
    read_accounts(in, folder);
    read_pool(in, folder);
}

void inputs_fini(struct inputs *in)
{
    mem_free(in->accounts);
    mem_free(in->messages);
    buf_fini(&in->pool);
}

struct account *inputs_account(const struct inputs *in, struct rng *rng)
{
    size_t low = 0;
    size_t high = in->accounts_n - 1;
    double point = in->accounts[high].weights * (double)rng_below(rng, UINT32_MAX) / UINT32_MAX;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (in->accounts[middle].weights <= point) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return &in->accounts[low];
}

const struct pool_message *inputs_message(const struct inputs *in, struct rng *rng)
{
    return &in->messages[rng_below(rng, in->messages_n)];
}
