#include "deploy/admin/migration/import/seen_files.h"

#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

/* --- entries. Their hashes and their encoding are stored, and never change --- */

static uint64_t text_hash(uint8_t kind, struct slice text)
{
    const uint8_t key[16] = {kind};
    return siphash24(key, text.p, text.n);
}

/* A server may add the sizes to a name, or correct them. */
static struct slice name_without_sizes(struct slice name)
{
    for (size_t i = 0; i + 2 < name.n; i++) {
        if (name.p[i] == ',' && (name.p[i + 1] == 'S' || name.p[i + 1] == 'W') && name.p[i + 2] == '=') {
            return slice_sub(name, 0, i);
        }
    }
    return name;
}

uint32_t seen_folder_hash(const struct reader_folder *folder)
{
    return (uint32_t)text_hash(0, slice_str(folder->name));
}

struct seen_file seen_file_of(const struct reader_folder *folder, const struct reader_message *m)
{
    return (struct seen_file){.name = text_hash(0, name_without_sizes(m->file)), .folder = seen_folder_hash(folder)};
}

static struct seen_file seen_fact_make(const struct account_job *j, enum seen_fact fact, const char *text)
{
    return (struct seen_file){.name = text_hash((uint8_t)fact, slice_str(text)) + j->account->state.period};
}

void seen_file_encode(const struct seen_file *f, uint8_t out[IMPORT_FILE_BYTES])
{
    put_be64(out, f->name);
    put_be32(out + 8, f->number);
    put_be32(out + 12, f->folder);
}

static int seen_file_compare(const void *x, const void *y)
{
    const struct seen_file *a = x;
    const struct seen_file *b = y;
    if (a->name != b->name) {
        return (a->name > b->name) - (a->name < b->name);
    }
    if (a->number != b->number) {
        return (a->number > b->number) - (a->number < b->number);
    }
    return (a->folder > b->folder) - (a->folder < b->folder);
}

/* --- sets --- */

struct seen_file *seen_files_list(const struct buf *set, size_t *out_n)
{
    *out_n = set->len / sizeof(struct seen_file);
    return (struct seen_file *)(uintptr_t)buf_slice(set).p;
}

enum err seen_files_add(struct buf *set, const struct reader_folder *folder, const struct reader_list *list,
                        uint64_t uid_end)
{
    for (size_t i = 0; i < list->n && list->messages[i].uid < uid_end; i++) {
        const struct seen_file f = seen_file_of(folder, &list->messages[i]);
        if (!list->messages[i].empty) {
            TRY(buf_append(set, &f, sizeof(f)));
        }
    }
    return OK;
}

enum err seen_fact_add(struct buf *set, const struct account_job *j, enum seen_fact fact, const char *text)
{
    const struct seen_file f = seen_fact_make(j, fact, text);
    return buf_append(set, &f, sizeof(f));
}

enum err seen_chosen_add(struct buf *set, const struct account_job *j, const char *folder, struct seen_chosen uids)
{
    struct seen_file facts[] = {seen_fact_make(j, SEEN_CHOSEN, folder), seen_fact_make(j, SEEN_CHOSEN_END, folder)};
    facts[0].folder = uids.first;
    facts[1].folder = uids.end;
    return buf_append(set, facts, sizeof(facts));
}

void seen_files_sort(struct buf *set)
{
    size_t n;
    struct seen_file *all = seen_files_list(set, &n);
    if (n > 0) {
        qsort(all, n, sizeof(*all), seen_file_compare);
    }
}

size_t seen_files_find(const struct buf *set, uint64_t name)
{
    size_t low = 0;
    size_t high;
    const struct seen_file *all = seen_files_list(set, &high);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (all[middle].name < name) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool seen_files_have(const struct buf *set, const struct seen_file *f)
{
    size_t n;
    const struct seen_file *all = seen_files_list(set, &n);
    return n > 0 && bsearch(f, all, n, sizeof(*all), seen_file_compare) != NULL;
}

bool seen_fact_holds(const struct buf *set, const struct account_job *j, enum seen_fact fact, const char *text)
{
    const struct seen_file f = seen_fact_make(j, fact, text);
    return seen_files_have(set, &f);
}

/* 0: the set lacks the fact. */
static uint32_t seen_fact_value(const struct buf *set, struct seen_file fact)
{
    size_t n;
    const struct seen_file *all = seen_files_list(set, &n);
    const size_t i = seen_files_find(set, fact.name);
    if (i == n || all[i].name != fact.name) {
        return 0;
    }
    return all[i].folder;
}

struct seen_chosen seen_chosen_find(const struct buf *set, const struct account_job *j, const char *folder)
{
    return (struct seen_chosen){seen_fact_value(set, seen_fact_make(j, SEEN_CHOSEN, folder)),
                                seen_fact_value(set, seen_fact_make(j, SEEN_CHOSEN_END, folder))};
}

/* The entries of a set that have one name. */
struct name_group {
    const struct seen_file *files;
    size_t n;
};

static struct name_group name_group_at(const struct buf *set, size_t first, uint64_t name)
{
    size_t n;
    size_t end = first;
    const struct seen_file *all = seen_files_list(set, &n);
    while (end < n && all[end].name == name) {
        end++;
    }
    if (end == first) {
        return (struct name_group){.n = 0};
    }
    return (struct name_group){all + first, end - first};
}

static size_t name_group_count(struct name_group g, uint32_t folder)
{
    size_t n = 0;
    for (size_t i = 0; i < g.n; i++) {
        n += g.files[i].folder == folder;
    }
    return n;
}

static enum err name_groups_compare(struct name_group seen, struct name_group found, struct buf *out_added,
                                    struct buf *out_moved)
{
    size_t files = seen.n;
    size_t in_folder = 0;
    size_t used = 0;
    uint32_t number = 0;
    for (size_t i = 0; i < found.n; i++) {
        struct seen_file f = found.files[i];
        if (i > 0 && found.files[i - 1].folder != f.folder) {
            in_folder = 0;
        }
        if (++in_folder <= name_group_count(seen, f.folder)) {
            continue;
        }
        for (; used < seen.n && seen.files[used].number == number; used++) {
            number++;
        }
        f.number = number++;
        struct buf *out = out_moved;
        if (files++ < found.n) {
            out = out_added;
        }
        if (out != NULL) {
            TRY(buf_append(out, &f, sizeof(f)));
        }
    }
    return OK;
}

enum err seen_files_compare(const struct buf *seen, const struct buf *found, struct buf *out_added,
                            struct buf *out_moved)
{
    size_t n;
    const struct seen_file *all = seen_files_list(found, &n);
    for (size_t i = 0; i < n;) {
        const uint64_t name = all[i].name;
        const struct name_group group = name_group_at(found, i, name);
        TRY(name_groups_compare(name_group_at(seen, seen_files_find(seen, name), name), group, out_added, out_moved));
        i += group.n;
    }
    return OK;
}

/* --- in the cluster --- */

static enum err page_decode(struct slice page, struct buf *out)
{
    for (size_t at = 0; at + IMPORT_FILE_BYTES <= page.n; at += IMPORT_FILE_BYTES) {
        const struct seen_file f = {get_be64(page.p + at), get_be32(page.p + at + 8), get_be32(page.p + at + 12)};
        TRY(buf_append(out, &f, sizeof(f)));
    }
    return OK;
}

enum err seen_files_read(struct account_job *j, struct buf *out)
{
    Pb__ReadImportFolders req = PB__READ_IMPORT_FOLDERS__INIT;
    req.account = j->ref.id.v;
    req.files = true;
    do {
        const Pb__ReadImportFoldersResult *page = NULL;
        TRY(job_call(j, rpc_import_folders(&req, &page)));
        TRY(page_decode(pb_slice(page->files), out));
        req.after = page->next;
    } while (req.after.len > 0 && out->len > 0); /* an older node lists folders instead */
    arena_reset(&j->verb->arena);
    if (out->len > 0) {
        return OK;
    }
    TRY(backend_require(j->verb->backend, FEATURE_LATE_FILES, j->verb)); /* it only says what the nodes know */
    if (!backend_has(j->verb->backend, FEATURE_LATE_FILES)) {
        return ERR_UNSUPPORTED;
    }
    return OK;
}

/* Sends the entries as the field of `op` that `field` points to. */
static enum err entries_send(struct account_job *j, const struct buf *set, Pb__OpImportFiles *op,
                             ProtobufCBinaryData *field)
{
    size_t n;
    const struct seen_file *all = seen_files_list(set, &n);
    SCOPED_BUF(page, (size_t)IMPORT_FILES_MAX * IMPORT_FILE_BYTES);
    op->account = j->ref.id.v;
    op->freeze_id = j->freeze_id;
    for (size_t i = 0; i < n; i++) {
        uint8_t entry[IMPORT_FILE_BYTES];
        seen_file_encode(&all[i], entry);
        TRY(buf_append(&page, entry, sizeof(entry)));
        if ((i + 1) % IMPORT_FILES_MAX == 0 || i + 1 == n) {
            *field = pb_bytes(buf_slice(&page));
            TRY(job_call(j, rpc_import_files(op)));
            buf_reset(&page);
        }
    }
    return OK;
}

enum err seen_files_store(struct account_job *j, const struct buf *set)
{
    Pb__OpImportFiles op = PB__OP_IMPORT_FILES__INIT;
    return entries_send(j, set, &op, &op.add);
}

static enum err sets_subtract(const struct buf *set, const struct buf *other, struct buf *out)
{
    size_t n;
    const struct seen_file *all = seen_files_list(set, &n);
    for (size_t i = 0; i < n; i++) {
        if (!seen_files_have(other, &all[i])) {
            TRY(buf_append(out, &all[i], sizeof(*all)));
        }
    }
    return OK;
}

enum err seen_files_replace(struct account_job *j)
{
    Pb__OpImportFiles removal = PB__OP_IMPORT_FILES__INIT;
    SCOPED_SEEN_FILES(stored);
    SCOPED_SEEN_FILES(numbered);
    SCOPED_SEEN_FILES(change);
    seen_files_sort(&j->seen);
    TRY(seen_files_compare(&(struct buf){.len = 0}, &j->seen, &numbered, NULL));
    const enum err e = seen_files_read(j, &stored);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    TRY(sets_subtract(&stored, &numbered, &change));
    TRY(entries_send(j, &change, &removal, &removal.remove));
    buf_reset(&change);
    TRY(sets_subtract(&numbered, &stored, &change));
    return seen_files_store(j, &change);
}
