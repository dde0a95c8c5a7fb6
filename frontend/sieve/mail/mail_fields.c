#include "frontend/sieve/mail/mail_fields.h"

#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/message/lex.h"
#include "proto/message/message.h"

/* With all that is made of them, so many take a quarter of a run's arena. */
#define FIELDS_MAX 20000
#define HASHED_BYTES_MAX 64
#define LOOKUP_STEPS 60
#define LINK_STEPS 4
/* Real fields have this many bytes on average, so the chains of a header with the shortest ones have about ten names.
 */
#define BYTES_PER_BUCKET 64

struct sieve_field_group {
    struct slice name;
    struct sieve_field *first;
    struct sieve_field *last;
    struct sieve_field_group *chain;
};

static struct sieve_field_group **bucket_of_name(const struct sieve_fields *fields, struct slice name)
{
    uint8_t lower[HASHED_BYTES_MAX];
    size_t n = size_min(name.n, sizeof(lower));
    for (size_t i = 0; i < n; i++) {
        lower[i] = ascii_lower(name.p[i]);
    }
    return &fields->buckets[hash_table_key(lower, n) % fields->n_buckets];
}

/* Gives the link that points at the name's entry, or the NULL at the end of its chain. */
static enum err field_name_seek(struct sieve_fields *fields, struct slice name, struct sieve_field_group ***out)
{
    struct sieve_field_group **link = bucket_of_name(fields, name);
    uint64_t steps = LOOKUP_STEPS + name.n;
    for (; *link != NULL && !slice_ieq((*link)->name, name); link = &(*link)->chain) {
        steps += LINK_STEPS + name.n;
    }
    *out = link;
    return sieve_budget_spend(fields->budget, steps);
}

static enum err field_name_enter(struct sieve_fields *fields, const struct sieve_field *field,
                                 struct sieve_field_group **out)
{
    struct slice name = slice_make(field->line, field->name_bytes);
    struct sieve_field_group **link;
    TRY(field_name_seek(fields, name, &link));
    if (*link == NULL) {
        *link = arena_zalloc(fields->arena, sizeof(**link));
        TRY_ALLOC(*link);
        (*link)->name = name;
    }
    *out = *link;
    return OK;
}

/* Makes a field of the first one in *io_rest. ERR_NOTFOUND: there is none. */
static enum err field_take(struct sieve_fields *fields, struct slice *io_rest, struct sieve_field **out)
{
    struct slice name;
    struct slice value;
    struct slice line;
    if (!msg_header_next(io_rest, &name, &value, &line)) {
        return ERR_NOTFOUND;
    }
    TRY(sieve_budget_spend(fields->budget, line.n));
    struct sieve_field *field = arena_alloc(fields->arena, sizeof(*field));
    TRY_ALLOC(field);
    value = msg_trim(value);
    *field = (struct sieve_field){
        .line = line.p,
        .line_bytes = (uint32_t)line.n,
        .name_bytes = (uint32_t)name.n,
        .value_off = (uint32_t)(value.p - line.p),
        .value_bytes = (uint32_t)value.n,
        .in_part = fields->in_part,
    };
    *out = field;
    return OK;
}

static void field_put_below(struct sieve_fields *fields, struct sieve_field *above, struct sieve_field *field)
{
    struct sieve_field **link = &fields->top;
    if (above != NULL) {
        link = &above->below;
    }
    field->below = *link;
    *link = field;
    if (field->below == NULL) {
        fields->bottom = field;
    }
}

static enum err field_put_last(struct sieve_fields *fields, struct slice *io_rest)
{
    struct sieve_field *field;
    struct sieve_field_group *entry;
    TRY(field_take(fields, io_rest, &field));
    TRY(field_name_enter(fields, field, &entry));
    if (entry->first == NULL) {
        entry->first = field;
    } else {
        entry->last->next = field;
    }
    entry->last = field;
    field_put_below(fields, fields->bottom, field);
    return OK;
}

/* The rest of a header as one line without a name, which no test sees. */
static enum err fields_put_rest(struct sieve_fields *fields, struct slice rest)
{
    struct sieve_field whole = {.line = rest.p, .line_bytes = (uint32_t)rest.n};
    struct sieve_field *field = arena_dup(fields->arena, &whole, sizeof(whole));
    TRY_ALLOC(field);
    field_put_below(fields, fields->bottom, field);
    return OK;
}

enum err sieve_fields_read(struct sieve_fields *fields, struct slice block)
{
    struct sieve_fields read = *fields;
    read.n_buckets = 4 + block.n / BYTES_PER_BUCKET;
    read.buckets = arena_calloc(read.arena, read.n_buckets, sizeof(struct sieve_field_group *));
    TRY_ALLOC(read.buckets);
    enum err err = OK;
    for (unsigned n = 0; err == OK && n < FIELDS_MAX; n++) {
        err = field_put_last(&read, &block);
    }
    if (err == OK) {
        TRY(fields_put_rest(&read, block));
    } else if (err != ERR_NOTFOUND) {
        return err;
    }
    *fields = read;
    return OK;
}

enum err sieve_fields_find(struct sieve_fields *fields, struct slice name, struct sieve_field **out)
{
    struct sieve_field_group **link;
    TRY(field_name_seek(fields, name, &link));
    *out = NULL;
    if (*link != NULL && name.n > 0) {
        *out = (*link)->first;
    }
    return OK;
}

/* Takes a field from *io_rest, and makes it the first of its name. */
static enum err field_take_as_first(struct sieve_fields *fields, struct slice *io_rest, struct sieve_field **out)
{
    struct sieve_field *field;
    struct sieve_field_group *entry;
    TRY(field_take(fields, io_rest, &field));
    TRY(field_name_enter(fields, field, &entry));
    if (entry->first == NULL) {
        entry->last = field;
    }
    field->next = entry->first;
    entry->first = field;
    *out = field;
    return OK;
}

enum err sieve_fields_insert(struct sieve_fields *fields, struct sieve_field *above, struct slice line)
{
    struct sieve_field *field;
    TRY(field_take_as_first(fields, &line, &field));
    field_put_below(fields, above, field);
    return OK;
}

enum err sieve_fields_add_detached(struct sieve_fields *fields, struct slice block)
{
    while (block.n > 0) {
        struct sieve_field *field;
        TRY(field_take_as_first(fields, &block, &field));
        field->detached = true;
    }
    return OK;
}

enum err sieve_fields_append(struct sieve_fields *fields, struct slice line)
{
    return field_put_last(fields, &line);
}

enum err sieve_fields_remove(struct sieve_fields *fields, struct sieve_field *field)
{
    struct sieve_field_group *entry;
    TRY(field_name_enter(fields, field, &entry));
    struct sieve_field *before = NULL;
    struct sieve_field **link = &entry->first;
    uint64_t steps = 0;
    for (; *link != field; link = &before->next) {
        before = *link;
        steps += LINK_STEPS;
    }
    TRY(sieve_budget_spend(fields->budget, steps));
    *link = field->next;
    if (entry->last == field) {
        entry->last = before;
    }
    field->deleted = true;
    return OK;
}
