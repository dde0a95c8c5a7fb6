#include <poll.h>

#include "deploy/admin/readers/maildir/courier.h"
#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/files/side_file.h"
#include "deploy/admin/readers/maildir/format/letters.h"
#include "deploy/admin/readers/maildir/format/lines.h"
#include "deploy/admin/readers/maildir/format/pattern.h"
#include "deploy/admin/readers/maildir/reading.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"

#define UIDLIST_BYTES_MAX ((size_t)1024 * 1024 * 1024)
#define LETTERS_FILE_BYTES_MAX ((size_t)1024 * 1024)
#define LETTERS_LIST_BYTES_MAX ((size_t)LETTERS_KEYWORDS * 256)
#define DEFAULT_UIDL_FORMAT "%08Xu%08Xv"
#define APPEND_WAITS 5
#define APPEND_WAIT_MS 40
#define UIDS_LOST                                                                                                      \
    "the folder's messages get new UIDs, and clients fetch them again, unless the file is restored before `account "   \
    "switch`"

struct folder_listing {
    const struct reading *r;
    const struct tree_dir *dir;
    struct arena *arena;
    const char *name;
    bool is_inbox;
    bool by_dovecot;
    struct side_file uidlist_file;
    struct uidlist uidlist;
    bool renumbers; /* the uidlist is bad, so that no UID of it is kept */
    struct letters_table table;
    uint32_t refused;          /* the letters that have been reported */
    uint32_t last_letters;     /* of the last message that had some */
    const char *last_keywords; /* and what they stand for */
    struct reader_list list;
    struct buf *why;
};

/* --- the folder's files --- */

static enum err keep_file_text(const struct buf *text, struct arena *arena, struct slice *out)
{
    *out = slice_make(arena_slice_str(arena, buf_slice(text)), text->len);
    TRY_ALLOC(out->p);
    return OK;
}

static enum err load_uidlist(struct folder_listing *l)
{
    SCOPED_BUF(text, UIDLIST_BYTES_MAX);
    struct side_file *file = &l->uidlist_file;
    TRY(side_file_read(file, &text));
    for (unsigned i = 0; i < APPEND_WAITS && !file->unreadable && (text.len == 0 || lines_are_cut(buf_slice(&text)));
         i++) {
        (void)poll(NULL, 0, APPEND_WAIT_MS);
        TRY(side_file_read(file, &text));
    }
    struct slice kept;
    TRY(keep_file_text(&text, l->arena, &kept));
    return uidlist_parse(kept, l->arena, &l->uidlist);
}

/* Clients may know a file that a damaged uidlist lacks by some UID. Under the same UIDVALIDITY they would take another
 * message for it. */
static void evaluate_uidlist(struct folder_listing *l, const struct file_list *s)
{
    const size_t unrecorded = s->n - s->n_recorded;
    if (unrecorded > UINT32_MAX - l->uidlist.uidnext) {
        lines_mark_bad(&l->uidlist.bad_line, 1);
    }
    l->renumbers = l->uidlist.bad_line > 0 && (unrecorded > 0 || l->uidlist.uidvalidity == 0);
    if (l->renumbers) {
        l->list.uidvalidity = 0;
        l->list.uidnext = 1;
    } else {
        l->uidlist_file.loss = "the file still has the UIDs of all messages, so they are kept";
    }
    side_file_note_damage(&l->uidlist_file, l->uidlist.bad_line);
}

/* Dovecot writes a new keyword's line before it renames a file, so this comes after the scan. */
static enum err load_letters(struct folder_listing *l)
{
    struct side_file file = {&l->r->options,   l->dir, LETTERS_FILE, "keywords may lose their names",
                             &l->list.damaged, false};
    SCOPED_BUF(text, LETTERS_FILE_BYTES_MAX);
    struct slice kept;
    TRY(side_file_read(&file, &text));
    TRY(keep_file_text(&text, l->arena, &kept));
    side_file_note_damage(&file, letters_table_parse(kept, &l->table));
    if (l->table.names[LETTERS_KEYWORDS - 1].n > 0) {
        findings_report(&l->r->options, READER_NOTE,
                        "%s/" LETTERS_FILE
                        " is full: if the folder has more than 26 keywords, the others can be imported only by --imap",
                        l->dir->path);
    }
    return OK;
}

/* --- one message --- */

static enum err add_letter(struct folder_listing *l, unsigned letter, struct buf *list)
{
    struct slice name = l->table.names[letter];
    if (name.n == 0) {
        /* Dovecot shows a letter that has no line by this name. */
        name = l->table.names[letter] = slice_str(arena_printf(l->arena, "unknown-%u", letter));
        if (name.n == 0) {
            return ERR_NOMEM;
        }
        findings_report(&l->r->options, READER_NOTE,
                        "%s/" LETTERS_FILE
                        " has no keyword for the letter %c, so messages with that letter get the keyword unknown-%u",
                        l->dir->path, 'a' + (int)letter, letter);
    }
    const enum err e = letters_keyword_add(name, list);
    if (e != ERR_INVAL) {
        return e;
    }
    if ((l->refused >> letter & 1) == 0) {
        findings_report(&l->r->options, READER_NOTE,
                        "%s/" LETTERS_FILE ": the keyword \"%.*s\" is left out, since IMAP does not allow it",
                        l->dir->path, (int)name.n, (const char *)name.p);
    }
    l->refused |= 1U << letter;
    return OK;
}

static enum err name_letters(struct folder_listing *l, uint32_t letters, const char **out)
{
    if (letters != l->last_letters) {
        SCOPED_BUF(list, LETTERS_LIST_BYTES_MAX);
        for (unsigned i = 0; i < LETTERS_KEYWORDS; i++) {
            if ((letters >> i & 1) != 0) {
                TRY(add_letter(l, i, &list));
            }
        }
        l->last_letters = letters;
        l->last_keywords = arena_slice_str(l->arena, buf_slice(&list));
    }
    TRY_ALLOC(l->last_keywords);
    if (l->last_keywords[0] != '\0') {
        *out = l->last_keywords;
    }
    return OK;
}

/* Dovecot makes a UIDL of the UID that it has given, or will give; Courier has only those of its list. A message
 * without one keeps the UIDL of an earlier run, or else gets the cluster's own. */
static enum err set_uidl_and_place(const struct folder_listing *l, const struct uidlist_record *record,
                                   struct reader_message *m)
{
    SCOPED_BUF(uidl, FINDINGS_BYTES_MAX);
    TRY(buf_append_slice(&uidl, record->uidl));
    uint32_t uid = m->uid;
    if (l->renumbers) {
        uid = record->uid;
    }
    if (uidl.len == 0 && l->by_dovecot && l->uidlist.uidvalidity != 0 && uid != 0) {
        const char *format = l->r->source->uidl_format;
        const struct pattern_message values = {uid, l->uidlist.uidvalidity, record->base, record->guid};
        TRY(pattern_uidl(format[0] == '\0' ? DEFAULT_UIDL_FORMAT : format, &values, &uidl, l->why));
    }
    m->place = record->place;
    if (uidl.len == 0) {
        return OK;
    }
    m->uidl = arena_slice_str(l->arena, buf_slice(&uidl));
    TRY_ALLOC(m->uidl);
    return OK;
}

static enum err list_file(struct folder_listing *l, struct listed_file *f, uint32_t uid)
{
    const struct letters letters = letters_parse(f->name);
    struct reader_message m = {.uid = uid,
                               .empty = f->empty,
                               .flags = letters.flags,
                               .keywords = f->keywords,
                               .file = f->record.base,
                               .own = f};
    if (f->regular) {
        m.internal_s = f->modified.tv_sec;
        m.saved_s = f->changed_s;
        m.file_bytes = f->bytes;
    }
    if (letters.keywords != 0 && m.keywords == NULL) {
        TRY(name_letters(l, letters.keywords, &m.keywords));
    }
    if (l->is_inbox) {
        TRY(set_uidl_and_place(l, &f->record, &m));
    }
    l->list.messages[l->list.n++] = m;
    return OK;
}

/* --- all messages --- */

static enum err list_with_next_uid(struct folder_listing *l, struct listed_file *f)
{
    if (!f->regular && f->record.uid == 0) {
        findings_report(&l->r->options, READER_NOTE, "%s/%s/%s is left out: it is not a regular file", l->dir->path,
                        f->in_new ? "new" : "cur", f->name);
        return OK;
    }
    if (l->list.unrecorded_uid == 0) {
        l->list.unrecorded_uid = l->list.uidnext;
    }
    return list_file(l, f, l->list.uidnext++);
}

static void note_unrecorded(const struct folder_listing *l, size_t n)
{
    if (n == 0 || l->renumbers) {
        return;
    }
    if (l->list.uidvalidity == 0) {
        findings_report(
            &l->r->options, READER_NOTE,
            "%s has no " UIDLIST_FILE " or " UIDLIST_COURIER_FILE
            ", so it is only copied at the switch to this cluster, and its messages get new UIDs; files: %zu",
            l->dir->path, n);
    } else if (!l->r->options.take_unrecorded) {
        findings_report(
            &l->r->options, READER_NOTE,
            "%s has files without a UID, which are copied once they have a UID, or by `account switch`: %zu",
            l->dir->path, n);
    }
}

static enum err list_files(struct folder_listing *l, const struct file_list *s)
{
    l->list.messages = arena_calloc(l->arena, s->n + 1, sizeof(*l->list.messages));
    TRY_ALLOC(l->list.messages);
    size_t i = 0;
    for (; i < s->n_recorded && !l->renumbers; i++) {
        TRY(list_file(l, s->files[i], s->files[i]->record.uid));
    }
    for (; i < s->n && (l->r->options.take_unrecorded || l->renumbers); i++) {
        TRY(list_with_next_uid(l, s->files[i]));
    }
    note_unrecorded(l, s->n - s->n_recorded);
    return OK;
}

static uint32_t choose_uidvalidity(const struct folder_listing *l)
{
    uint32_t sum = crc32c(0, l->name, strlen(l->name));
    for (size_t i = 0; i < l->list.n; i++) {
        const struct slice base = ((const struct listed_file *)l->list.messages[i].own)->record.base;
        sum = crc32c(crc32c(sum, "/", 1), base.p, base.n);
    }
    return READER_CHOSEN_UIDVALIDITY_MIN + sum % READER_CHOSEN_UIDVALIDITIES;
}

static enum err list_maildir_folder(struct folder_listing *l, struct file_list *s)
{
    l->by_dovecot = tree_has(l->dir, UIDLIST_FILE);
    const char *name = l->by_dovecot ? UIDLIST_FILE : UIDLIST_COURIER_FILE;
    l->uidlist_file = (struct side_file){&l->r->options, l->dir, name, UIDS_LOST, &l->list.damaged, false};
    l->uidlist = (struct uidlist){.uidnext = 1};
    if (l->by_dovecot || tree_has(l->dir, name)) {
        TRY(load_uidlist(l));
    }
    l->list.uidvalidity = l->uidlist.uidvalidity;
    l->list.uidnext = l->uidlist.uidnext;
    l->list.uids_unreadable = l->uidlist_file.unreadable;
    /* A copy that drops empty directories leaves only the uidlist of a folder that never had a message. */
    const bool never_used = l->list.uidvalidity != 0 && l->list.uidnext == 1;
    if (never_used && !tree_has(l->dir, "cur") && !tree_has(l->dir, "new")) {
        return OK;
    }
    SCOPED_FILE_DIRS(dirs);
    TRY(file_dirs_open(l->dir, &dirs, l->why));
    TRY(file_list_read(&dirs, &l->uidlist, l->arena, s, l->why));
    evaluate_uidlist(l, s);
    TRY(load_letters(l));
    if (!l->by_dovecot) {
        TRY(courier_keywords(&l->r->options, l->dir, s, &l->list.damaged));
    }
    if (!l->by_dovecot && l->is_inbox) {
        TRY(courier_pop3(&l->r->options, l->dir, s, &l->list.damaged));
    }
    TRY(list_files(l, s));
    if (l->list.uidvalidity == 0) {
        l->list.chosen_uidvalidity = choose_uidvalidity(l);
    }
    return OK;
}

enum err maildir_read_list(struct mail_reader *reader, const struct reader_folder *folder, struct arena *arena,
                           struct reader_list *out, struct buf *why)
{
    struct reading *r = (struct reading *)reader;
    SCOPED_DIR(dir);
    TRY(tree_open(&r->root, folder->own, &dir, why));
    struct folder_listing l = {.r = r,
                               .dir = &dir,
                               .arena = arena,
                               .name = folder->name,
                               .is_inbox = strcmp(folder->name, "INBOX") == 0,
                               .why = why};
    const size_t said = why->len;
    r->listed = arena_zalloc(arena, sizeof(*r->listed));
    const enum err e = r->listed == NULL ? ERR_NOMEM : list_maildir_folder(&l, r->listed);
    if (e != OK && why->len == said) {
        return EXPLAIN(why, e, "%s: %s", dir.path, err_text(e));
    }
    TRY(e);
    *out = l.list;
    return OK;
}
