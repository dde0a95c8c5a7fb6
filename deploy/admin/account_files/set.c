#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/account_files/reader.h"
#include "proto/base/hash.h"
#include "proto/mail/login.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define SHOWN_BYTES_MAX 100

#define ARENA_BYTES (4 * IMPORT_FILE_BYTES_MAX)
#define SCRATCH_BYTES IMPORT_FILE_BYTES_MAX

#define TARGETS_SCANNED 8 /* Further targets of an entry are found by their hash. */
#define TARGET_KEY_BYTES 1024
#define IGNORED_MAX 256

/* How entries, domains and ignored names begin. */
struct named {
    struct hmap_node node;
    const char *name;
};

struct login_name {
    struct named named; /* in lower case */
    struct import_entry *entry;
};

_Static_assert(offsetof(struct import_entry, address) == offsetof(struct named, name), "an entry is named");
_Static_assert(offsetof(struct import_domain, name) == offsetof(struct named, name), "a domain is named");

void import_set_init(struct import_set *s, const struct import_options *options)
{
    *s = (struct import_set){.options = *options};
    arena_init(&s->arena, ARENA_BYTES);
    arena_init(&s->scratch, SCRATCH_BYTES);
    hmap_init(&s->entries_by_address);
    hmap_init(&s->domains_by_name);
    hmap_init(&s->entries_by_login);
    hmap_init(&s->ignored);
    hmap_init(&s->list_targets);
    buf_init(&s->entries, IMPORT_FILE_BYTES_MAX);
    buf_init(&s->domains, IMPORT_FILE_BYTES_MAX);
    buf_init(&s->messages, IMPORT_FILE_BYTES_MAX);
}

void import_set_fini(struct import_set *s)
{
    buf_fini(&s->messages);
    buf_fini(&s->domains);
    buf_fini(&s->entries);
    hmap_fini(&s->list_targets);
    hmap_fini(&s->ignored);
    hmap_fini(&s->entries_by_login);
    hmap_fini(&s->domains_by_name);
    hmap_fini(&s->entries_by_address);
    arena_fini(&s->scratch);
    arena_fini(&s->arena);
}

static void *pointer_at(const struct buf *array, size_t i)
{
    void *p;
    memcpy(&p, buf_slice(array).p + i * sizeof(p), sizeof(p));
    return p;
}

static enum err pointer_add(struct buf *array, void *p, size_t *io_n)
{
    TRY(buf_append(array, &p, sizeof(p)));
    *io_n += 1;
    return OK;
}

struct import_entry *import_entry_at(const struct import_set *s, size_t i)
{
    return pointer_at(&s->entries, i);
}

struct import_domain *import_domain_at(const struct import_set *s, size_t i)
{
    return pointer_at(&s->domains, i);
}

struct import_message *import_message_at(const struct import_set *s, size_t i)
{
    return pointer_at(&s->messages, i);
}

enum err import_text_append(struct import_set *s, const char *text, char ***io_texts, size_t *io_n)
{
    size_t n = *io_n;
    if ((n & (n - 1)) == 0) { /* the array is full at each power of two */
        char **more = arena_calloc(&s->arena, 2 * n + 1, sizeof(*more));
        TRY_ALLOC(more);
        for (size_t i = 0; i < n; i++) {
            more[i] = (*io_texts)[i];
        }
        *io_texts = more;
    }
    (*io_texts)[n] = arena_strdup(&s->arena, text);
    if ((*io_texts)[n] == NULL) {
        return ERR_NOMEM;
    }
    *io_n = n + 1;
    return OK;
}

/* --- names --- */

static void *named_find(const struct hmap *map, const char *name)
{
    for (struct hmap_node *n = hmap_first(map, hash_table_key(name, strlen(name))); n != NULL; n = hmap_next(n)) {
        const char *has;
        memcpy(&has, (const char *)n + offsetof(struct named, name), sizeof(has));
        if (strcmp(has, name) == 0) {
            return n;
        }
    }
    return NULL;
}

/* A struct of `bytes` that is zero but for its name. NULL without memory. */
static void *named_add(struct import_set *s, struct hmap *map, const char *name, size_t bytes)
{
    struct hmap_node *n = arena_zalloc(&s->arena, bytes);
    const char *copy = arena_strdup(&s->arena, name);
    if (n == NULL || copy == NULL || hmap_insert(map, n, hash_table_key(name, strlen(name))) != OK) {
        return NULL;
    }
    memcpy((char *)n + offsetof(struct named, name), &copy, sizeof(copy));
    return n;
}

struct import_entry *import_entry_find(const struct import_set *s, const char *address)
{
    return named_find(&s->entries_by_address, address);
}

struct import_domain *import_domain_find(const struct import_set *s, const char *name)
{
    return named_find(&s->domains_by_name, name);
}

static const char *login_fold(const char *name, char out[LOGIN_NAME_BYTES_MAX + 1])
{
    size_t n = 0;
    for (; name[n] != '\0' && n < LOGIN_NAME_BYTES_MAX; n++) {
        out[n] = (char)ascii_lower((uint8_t)name[n]);
    }
    out[n] = '\0';
    return out;
}

struct import_entry *import_login_find(const struct import_set *s, const char *name)
{
    char folded[LOGIN_NAME_BYTES_MAX + 1];
    const struct login_name *found = named_find(&s->entries_by_login, login_fold(name, folded));
    if (found == NULL) {
        return NULL;
    }
    return found->entry;
}

enum err import_login_add(struct import_set *s, const char *name, struct import_entry *e)
{
    char folded[LOGIN_NAME_BYTES_MAX + 1];
    struct login_name *added = named_add(s, &s->entries_by_login, login_fold(name, folded), sizeof(*added));
    TRY_ALLOC(added);
    added->entry = e;
    return import_text_append(s, name, &e->values[PROPERTY_LOGIN_NAMES].texts, &e->values[PROPERTY_LOGIN_NAMES].n);
}

static const char *target_key(const struct import_entry *e, const char *target, char out[TARGET_KEY_BYTES])
{
    snprintf(out, TARGET_KEY_BYTES, "%zu %s", e->index, target);
    for (char *c = out; *c != '\0'; c++) {
        *c = (char)ascii_lower((uint8_t)*c);
    }
    return out;
}

bool import_target_exists(const struct import_set *s, const struct import_entry *e, const char *target)
{
    char key[TARGET_KEY_BYTES];
    for (size_t i = 0; i < e->n_targets && i < TARGETS_SCANNED; i++) {
        if (slice_ieq_str(slice_str(e->targets[i]), target)) {
            return true;
        }
    }
    return e->n_targets > TARGETS_SCANNED && named_find(&s->list_targets, target_key(e, target, key)) != NULL;
}

enum err import_target_append(struct import_set *s, struct import_entry *e, const char *target)
{
    char key[TARGET_KEY_BYTES];
    if (e->n_targets >= TARGETS_SCANNED &&
        named_add(s, &s->list_targets, target_key(e, target, key), sizeof(struct named)) == NULL) {
        return ERR_NOMEM;
    }
    return import_text_append(s, target, &e->targets, &e->n_targets);
}

static enum err domain_get(struct import_set *s, const char *name, uint32_t line, struct import_domain **out)
{
    struct import_domain *d = import_domain_find(s, name);
    if (d == NULL) {
        d = named_add(s, &s->domains_by_name, name, sizeof(*d));
        TRY_ALLOC(d);
        d->index = s->n_domains;
        d->line = line;
        TRY(pointer_add(&s->domains, d, &s->n_domains));
    }
    *out = d;
    return OK;
}

enum err import_entry_get(struct import_set *s, const char *address, uint32_t line, struct import_entry **out)
{
    struct import_entry *e = import_entry_find(s, address);
    if (e == NULL) {
        e = named_add(s, &s->entries_by_address, address, sizeof(*e));
        TRY_ALLOC(e);
        e->index = s->n_entries;
        e->line = line;
        TRY(domain_get(s, mail_address_domain(address), line, &e->domain));
        e->domain->n_entries++;
        TRY(pointer_add(&s->entries, e, &s->n_entries));
    }
    *out = e;
    return OK;
}

/* --- messages --- */

__attribute__((format(printf, 3, 0))) static enum err message_add(struct import_set *s, struct import_message m,
                                                                  const char *fmt, va_list args)
{
    struct phrase_buf made;
    const struct slice bytes = phrase_bytes(phrase_vformat(&made, fmt, args));
    m.index = s->n_messages;
    m.phrase = arena_dup(&s->arena, bytes.p, bytes.n);
    m.text = phrase_text(m.phrase);
    struct import_message *kept = arena_dup(&s->arena, &m, sizeof(m));
    if (m.text == NULL || kept == NULL) {
        return ERR_NOMEM;
    }
    s->n_bad += m.bad;
    return pointer_add(&s->messages, kept, &s->n_messages);
}

enum err import_bad(struct import_set *s, uint32_t line, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    enum err e = message_add(s, (struct import_message){.line = line, .bad = true}, fmt, args);
    va_end(args);
    TRY(e);
    return ERR_INVAL;
}

enum err import_go_on(enum err e)
{
    if (e == ERR_INVAL) {
        return OK;
    }
    return e;
}

enum err import_note(struct import_set *s, uint32_t line, const char *fmt, ...)
{
    va_list args;
    if (s->no_notes) {
        return OK;
    }
    va_start(args, fmt);
    enum err e = message_add(s, (struct import_message){.line = line}, fmt, args);
    va_end(args);
    return e;
}

enum err import_ignored(struct import_set *s, uint32_t line, enum import_part part, struct slice name)
{
    const char *shown = import_shown(s, name);
    if (s->ignored.count == IGNORED_MAX || named_find(&s->ignored, shown) != NULL) {
        return OK;
    }
    if (named_add(s, &s->ignored, shown, sizeof(struct named)) == NULL) {
        return ERR_NOMEM;
    }
    if (part == IMPORT_PART_COLUMN) {
        return import_note(s, line, CODED("import.ignored name", "the column %s is ignored"), shown);
    }
    if (part == IMPORT_PART_KEY) {
        return import_note(s, line, CODED("import.ignored_key name", "the key %s is ignored"), shown);
    }
    return import_note(s, line, CODED("import.ignored_field name", "the extra field %s is ignored"), shown);
}

static int message_order(const void *x, const void *y)
{
    const struct import_message *a = *(struct import_message *const *)x;
    const struct import_message *b = *(struct import_message *const *)y;
    if (a->line != b->line) {
        return (a->line > b->line) - (a->line < b->line);
    }
    return (a->index > b->index) - (a->index < b->index);
}

void import_messages_sort(struct import_set *s)
{
    if (s->n_messages > 0) {
        qsort(s->messages.base, s->n_messages, sizeof(void *), message_order);
    }
}

bool import_has_too_many_problems(const struct import_set *s)
{
    return s->options.problems_max != 0 && s->n_bad > s->options.problems_max;
}

enum err import_messages_limit(struct import_set *s)
{
    size_t kept = 0;
    if (!import_has_too_many_problems(s)) {
        return OK;
    }
    for (size_t problems = 0; kept < s->n_messages && problems < s->options.problems_max; kept++) {
        problems += import_message_at(s, kept)->bad;
    }
    buf_truncate(&s->messages, kept * sizeof(void *));
    s->n_messages = kept;
    return import_note(s, 0, CODED("import.more_problems most", "only the first %zu problems are listed"),
                       s->options.problems_max);
}

void import_messages_clear(struct import_set *s)
{
    buf_reset(&s->messages);
    s->n_messages = 0;
}

const char *import_shown(struct import_set *s, struct slice value)
{
    enum utf8_stop stop;
    if (value.n == 0) {
        return "''";
    }
    if (slice_find(value, '{') < value.n || slice_find(value, '$') < value.n) {
        return "(not shown, as it may hold a password)";
    }
    size_t n = utf8_valid_bytes(slice_sub(value, 0, SHOWN_BYTES_MAX), &stop);
    const char *shown = arena_printf(&s->scratch, "'%.*s%s'", (int)n, (const char *)value.p, n < value.n ? "..." : "");
    if (shown == NULL) {
        return "(not shown)";
    }
    return shown;
}
