#include "frontend/verify/dkim/dkim_header.h"

#include "frontend/verify/dkim/dkim_tags.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#define CHUNK_BYTES 256

/* Entries are numbered from 1, and 0 is none. */
struct dkim_header_entry {
    uint32_t start;
    uint32_t name_bytes;
    uint32_t above; /* the nearest field of the same name */
};

/* The fields of one name. */
struct dkim_header_slot {
    uint32_t lowest;
    uint32_t next; /* the lowest that the present signature has not named yet */
};

/* --- canonical forms --- */

/* Copies as much as fits. */
static size_t lower_chunk(struct slice text, uint8_t out[CHUNK_BYTES])
{
    size_t n = 0;
    for (; n < text.n && n < CHUNK_BYTES; n++) {
        out[n] = ascii_lower(text.p[n]);
    }
    return n;
}

static void hash_relaxed_name(struct slice name, SHA256_CTX *sha)
{
    uint8_t chunk[CHUNK_BYTES];
    for (size_t at = 0; at < name.n; at += CHUNK_BYTES) {
        SHA256_Update(sha, chunk, lower_chunk(slice_sub(name, at, name.n), chunk));
    }
    SHA256_Update(sha, ":", 1);
}

/* The words of a text, with one space between them. */
static void hash_words(struct slice text, SHA256_CTX *sha)
{
    uint8_t chunk[CHUNK_BYTES];
    size_t n = 0;
    bool space = false;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        yield_in_text(i, 1);
        if (c == '\r' && i + 1 < text.n && text.p[i + 1] == '\n') {
            i++;
        } else if (c == ' ' || c == '\t') {
            space = n > 0;
        } else {
            if (n + 2 > CHUNK_BYTES) {
                SHA256_Update(sha, chunk, n);
                n = 0;
            }
            chunk[n] = ' ';
            n += space;
            chunk[n++] = c;
            space = false;
        }
    }
    SHA256_Update(sha, chunk, n);
}

static struct slice between(const uint8_t *from, const uint8_t *to)
{
    return slice_make(from, (size_t)(to - from));
}

/* The gap lies between "=" and ";" or the end, so no white space borders on it. */
void dkim_header_hash_own(const struct dkim_header_field *f, struct slice gap, enum dkim_form form, SHA256_CTX *sha)
{
    struct slice after = between(gap.p + gap.n, f->value.p + f->value.n);
    if (form == DKIM_SIMPLE) {
        SHA256_Update(sha, f->whole.p, between(f->whole.p, gap.p).n);
        SHA256_Update(sha, after.p, after.n);
        return;
    }
    hash_relaxed_name(f->name, sha);
    hash_words(between(f->value.p, gap.p), sha);
    hash_words(after, sha);
}

void dkim_header_hash_field(const struct dkim_header_field *f, enum dkim_form form, SHA256_CTX *sha)
{
    dkim_header_hash_own(f, slice_sub(f->value, f->value.n, f->value.n), form, sha);
    SHA256_Update(sha, "\r\n", 2);
}

/* --- the table --- */

/* Keyed, since the sender chooses the names. */
static uint64_t name_hash(struct slice name)
{
    uint8_t chunk[CHUNK_BYTES];
    uint64_t hash = 0;
    for (size_t at = 0; at < name.n; at += CHUNK_BYTES) {
        hash = 31 * hash + hash_table_key(chunk, lower_chunk(slice_sub(name, at, name.n), chunk));
    }
    return hash;
}

/* The name's slot, or the empty one where it belongs. */
static struct dkim_header_slot *slot_of(const struct dkim_header *h, struct slice name)
{
    for (size_t i = name_hash(name) % h->n_slots;; i = (i + 1) % h->n_slots) {
        const struct dkim_header_entry *e = &h->entries[h->slots[i].lowest];
        if (h->slots[i].lowest == 0 || slice_ieq(slice_make(h->text.p + e->start, e->name_bytes), name)) {
            return &h->slots[i];
        }
    }
}

static void table_fill(struct dkim_header *h)
{
    struct dkim_header_field f;
    uint32_t n = 0;
    for (struct slice rest = h->text; dkim_header_next(&rest, &f);) {
        if (f.name.n > 0) {
            struct dkim_header_slot *slot = slot_of(h, f.name);
            h->entries[++n] = (struct dkim_header_entry){
                .start = (uint32_t)(f.whole.p - h->text.p), .name_bytes = (uint32_t)f.name.n, .above = slot->lowest};
            slot->lowest = n;
        }
    }
}

static enum err table_make(struct dkim_header *h)
{
    struct dkim_header_field f;
    size_t n = 1;
    for (struct slice rest = h->text; dkim_header_next(&rest, &f);) {
        n += f.name.n > 0;
    }
    h->entries = mem_calloc(n, sizeof(*h->entries));
    h->slots = mem_calloc(2 * n, sizeof(*h->slots));
    if (h->entries == NULL || h->slots == NULL) {
        dkim_header_fini(h);
        return ERR_NOMEM;
    }
    h->n_slots = 2 * n;
    table_fill(h);
    return OK;
}

void dkim_header_fini(struct dkim_header *h)
{
    mem_free(h->entries);
    mem_free(h->slots);
    *h = (struct dkim_header){.text = h->text};
}

/* Fields of one name are taken from the bottom up. False: none is left. */
static bool take_field(const struct dkim_header *h, struct slice name, const struct dkim_header_field *own,
                       struct dkim_header_field *out)
{
    struct dkim_header_slot *slot = slot_of(h, name);
    while (slot->next != 0) {
        const struct dkim_header_entry *e = &h->entries[slot->next];
        struct slice rest = slice_sub(h->text, e->start, h->text.n);
        slot->next = e->above;
        if (rest.p != own->whole.p) {
            return dkim_header_next(&rest, out);
        }
    }
    return false;
}

enum err dkim_header_hash_named(struct dkim_header *h, struct slice names, const struct dkim_header_field *own,
                                enum dkim_form form, SHA256_CTX *sha)
{
    if (h->n_slots == 0) {
        TRY(table_make(h));
    }
    for (size_t i = 0; i < h->n_slots; i++) {
        h->slots[i].next = h->slots[i].lowest;
    }
    for (struct slice name; dkim_list_take(&names, &name);) {
        struct dkim_header_field f;
        yield_in_text(names.n, name.n + 1);
        if (take_field(h, name, own, &f)) {
            dkim_header_hash_field(&f, form, sha);
        }
    }
    return OK;
}
