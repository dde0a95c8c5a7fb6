/* The same bytes as each of a Maildir's files, as a file's name, as a folder's name and as a pattern. No name leads out
 * of its directory, and what is written reads the same. */
#include <algorithm>
#include <initializer_list>

extern "C" {
#include "deploy/admin/migration/count/file_kind.h"
#include "deploy/admin/readers/maildir/courier.h"
#include "deploy/admin/readers/maildir/format/disk_name.h"
#include "deploy/admin/readers/maildir/format/letters.h"
#include "deploy/admin/readers/maildir/format/listescape.h"
#include "deploy/admin/readers/maildir/format/octets.h"
#include "deploy/admin/readers/maildir/format/pattern.h"
#include "proto/base/assert.h"
#include "proto/base/piece.h"
}

namespace
{

void as_lists(struct slice text, struct arena *arena)
{
    struct uidlist list;
    if (uidlist_parse(text, arena, &list) == OK) {
        for (size_t i = 0; i < list.n; i++) {
            const struct uidlist_record *r = &list.records[i];
            ASSERT(r->uid > (i == 0 ? 0 : r[-1].uid) && r->uid < list.uidnext);
            ASSERT(r->base.n > 0 && slice_find(r->base, '/') == r->base.n);
        }
    }
    struct letters_table table;
    size_t bad_line = letters_table_parse(text, &table);
    ASSERT(bad_line <= text.n);

    /* A folder with one file, "a", in whichever of the two slots its hash has. */
    struct listed_file file = {};
    file.record.base = slice_str("a");
    struct listed_file *slots[2] = {&file, nullptr};
    struct file_list files = {};
    files.arena = arena;
    files.slots = slots;
    files.mask = 1;
    if (file_list_find(&files, file.record.base) == nullptr) {
        slots[0] = nullptr;
        slots[1] = &file;
    }
    if (courier_keywords_parse(text, &files, &bad_line) == OK && file.keywords != nullptr) {
        ASSERT(strpbrk(file.keywords, "\r\n()") == nullptr);
    }
    if (courier_pop3_parse(text, &files, &bad_line) == OK) {
        ASSERT((file.record.place > 0) == (file.record.uidl.n > 0));
    }
}

void as_message(struct slice text, struct buf *why)
{
    SCOPED(octets_fini) struct octets o;
    octets_init(&o, 1 << 20);
    struct slice out;
    if (octets_decode(&o, text, &out, why) == OK) {
        ASSERT(octets_bare_lfs(out) == 0);
    }
}

void expect_to_stay_below(struct slice path)
{
    while (path.n > 0) {
        const struct slice part = piece_cut(&path, '/');
        ASSERT(part.n > 0 && !slice_eq_str(part, ".") && !slice_eq_str(part, ".."));
    }
}

void write_name(const char *stored, struct disk_naming naming, struct arena *arena)
{
    struct disk_name name;
    if (disk_name_encode(stored, naming, arena, &name) != OK || (name.has_dot && !naming.fs)) {
        return;
    }
    expect_to_stay_below(slice_str(name.path));
    const char *back;
    if (!name.altered && name.path[0] != '\0') {
        ASSERT(disk_name_decode(slice_str(name.path + !naming.fs), naming.fs ? '/' : '.', naming.ns, arena, &back) ==
               OK);
        ASSERT(strcmp(back, stored) == 0);
    }
}

void unescape_name(const char *stored, struct disk_naming naming, struct arena *arena)
{
    struct listescape_name name;
    const auto levels = [](const char *text) { return std::count(text, text + strlen(text), '/'); };
    ASSERT(listescape_decode(stored, naming, "mail", arena, &name) == OK && levels(name.name) == levels(stored));
}

void as_names(struct slice text, struct arena *arena)
{
    for (const bool fs : {false, true}) {
        for (const bool prefix : {false, true}) {
            const struct disk_naming naming = {{prefix, !fs}, fs};
            struct disk_subscriptions s = {};
            ASSERT(disk_name_subscriptions(text, prefix && !fs, naming, arena, &s) == OK);
            for (size_t i = 0; i < s.n; i++) {
                write_name(s.names[i], naming, arena);
                unescape_name(s.names[i], naming, arena);
            }
        }
    }
}

void as_words(const char *text, struct arena *arena, struct buf *why)
{
    SCOPED_BUF(out, 4096);
    const struct letters letters = letters_parse(text);
    ASSERT(letters_write(letters, &out) == OK);
    const struct letters back = letters_parse(arena_slice_str(arena, buf_slice(&out)));
    ASSERT(back.flags == letters.flags && back.keywords == letters.keywords);

    const struct pattern_message message = {1, 2, slice_str("f"), slice_str("g")};
    struct pattern_path path;
    ASSERT(pattern_uidl(text, &message, &out, why) != ERR_NOMEM);
    if (pattern_path(text, "u@a.test", arena, &path, why) == OK) {
        ASSERT(path.operator_bytes <= strlen(path.text) && path.fixed_bytes <= path.operator_bytes);
    }
    if (pattern_path("%d/%2n/%u", text, arena, &path, why) == OK) {
        expect_to_stay_below(slice_str(path.text));
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice text = slice_make(data, size);
    SCOPED_ARENA(arena, 1 << 28);
    SCOPED_BUF(why, 4096);
    as_lists(text, &arena);
    as_message(text, &why);
    as_names(text, &arena);
    ASSERT(file_kind_of(".a", text) != FILE_KIND_MESSAGE);
    as_words(arena_slice_str(&arena, text), &arena, &why);
    return 0;
}
