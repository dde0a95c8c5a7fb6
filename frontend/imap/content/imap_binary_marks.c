#include "frontend/imap/content/imap_binary_marks.h"

#include <pthread.h>

#include "proto/base/mem.h"

#define MARKS_STEP 64 /* the array grows by so many */

struct marked {
    struct imap_binary_key key;
    struct msg_section_place *marks; /* ascending */
    size_t n;
    uint64_t used; /* table.uses when it was last found */
};

static struct {
    pthread_mutex_t lock;
    uint64_t uses;
    struct marked *rows; /* IMAP_BINARY_SECTIONS_MAX of them, from the first mark on */
    size_t n;
} table = {.lock = PTHREAD_MUTEX_INITIALIZER};

static struct marked *marked_find(const struct imap_binary_key *key)
{
    for (size_t i = 0; i < table.n; i++) {
        const struct imap_binary_key *k = &table.rows[i].key;
        if (k->uid == key->uid && k->account == key->account && k->mailbox == key->mailbox && k->from == key->from &&
            k->end == key->end) {
            table.rows[i].used = ++table.uses;
            return &table.rows[i];
        }
    }
    return NULL;
}

/* A free row, or else the one that was not used for the longest. */
static struct marked *marked_spare(void)
{
    if (table.n < IMAP_BINARY_SECTIONS_MAX) {
        return &table.rows[table.n++];
    }
    struct marked *spare = &table.rows[0];
    for (size_t i = 1; i < table.n; i++) {
        if (table.rows[i].used < spare->used) {
            spare = &table.rows[i];
        }
    }
    return spare;
}

/* NULL when memory is out. */
static struct marked *marked_new(const struct imap_binary_key *key)
{
    if (table.rows == NULL) {
        table.rows = mem_calloc(IMAP_BINARY_SECTIONS_MAX, sizeof(*table.rows));
    }
    if (table.rows == NULL) {
        return NULL;
    }
    struct marked *m = marked_spare();
    mem_free(m->marks);
    *m = (struct marked){.key = *key, .used = ++table.uses};
    return m;
}

static void marked_append(struct marked *m, struct msg_section_place mark)
{
    if (m->n == IMAP_BINARY_MARKS_MAX || (m->n > 0 && mark.at <= m->marks[m->n - 1].at)) {
        return;
    }
    if (m->n % MARKS_STEP == 0) {
        struct msg_section_place *marks = mem_realloc(m->marks, (m->n + MARKS_STEP) * sizeof(*marks));
        if (marks == NULL) {
            return;
        }
        m->marks = marks;
    }
    m->marks[m->n++] = mark;
}

struct msg_section_place imap_binary_marks_find(const struct imap_binary_key *key, uint32_t decoded)
{
    struct msg_section_place found = {.at = key->from};
    (void)pthread_mutex_lock(&table.lock); /* cannot fail: not recursive, initialised */
    const struct marked *m = marked_find(key);
    for (size_t i = 0; m != NULL && i < m->n && m->marks[i].decoded <= decoded; i++) {
        found = m->marks[i];
    }
    (void)pthread_mutex_unlock(&table.lock);
    return found;
}

void imap_binary_marks_add(const struct imap_binary_key *key, struct msg_section_place mark)
{
    (void)pthread_mutex_lock(&table.lock);
    struct marked *m = marked_find(key);
    if (m == NULL) {
        m = marked_new(key);
    }
    if (m != NULL) {
        marked_append(m, mark);
    }
    (void)pthread_mutex_unlock(&table.lock);
}
