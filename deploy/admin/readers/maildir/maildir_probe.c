#include "deploy/admin/readers/maildir/maildir_probe.h"

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/format/listescape.h"
#include "deploy/admin/readers/maildir/format/uidlist.h"
#include "deploy/admin/readers/maildir/layout.h"

#define ACCOUNTS_WITH_FOLDERS 5 /* are enough; one with only an INBOX shows no layout */
#define ACCOUNTS_MAX 50
#define TRIES_MAX 2000 /* of directories on the way to them */
#define PROBE_BYTES_MAX ((size_t)256 << 20)

/* What a Maildir, or a directory in its place, can show. */
enum sign {
    SIGN_MAILDIR,
    SIGN_DOVECOT,
    SIGN_COURIER,
    SIGN_PLUS_PLUS,
    SIGN_FS,
    SIGN_DIRNAME,
    SIGN_ESCAPED_DOT,   /* so the separator is "/" */
    SIGN_ESCAPED_SLASH, /* so it is "." */
    SIGN_FS_WITH_DOT,
    SIGN_DBOX,
    SIGN_MBOX,
    SIGN_HOME,       /* it has a Maildir, and is none */
    SIGN_UNREADABLE, /* its place is the reason */
    SIGNS,
};

struct maildir_search {
    const Pb__Source *source;
    const struct reader_options *options;
    const char *seen_at[SIGNS]; /* the first path that shows it, or NULL */
    size_t accounts;
    size_t with_folders;
    size_t tries;
    struct arena arena;
};

static void maildir_search_fini(struct maildir_search *s)
{
    arena_fini(&s->arena);
}

/* --- one account --- */

/* below NULL: the sign is not there. */
static void sign_note(struct maildir_search *s, enum sign sign, const struct tree_dir *root, const char *below)
{
    if (below != NULL && s->seen_at[sign] == NULL) {
        s->seen_at[sign] = arena_printf(&s->arena, "%s%s%s", root->path, below[0] == '\0' ? "" : "/", below);
    }
}

static void sign_look_for(struct maildir_search *s, enum sign sign, const struct tree_dir *root, const char *name)
{
    struct stat st;
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    if (tree_stat(root, name, &st, &ignored) == OK) {
        sign_note(s, sign, root, "");
    }
}

static enum err names_examine(struct maildir_search *s, const struct tree_dir *root, const struct walk_entry *entries,
                              struct arena *arena)
{
    for (const struct walk_entry *e = entries; e != NULL; e = e->next) {
        struct listescape_name name;
        if (e->kind != WALK_FOLDER) {
            continue;
        }
        TRY(listescape_decode(e->path, (struct disk_naming){.ns.dot_separator = true}, "", arena, &name));
        if (name.misfit && (name.escape == LISTESCAPE_USUAL || e->path[0] == '.')) {
            sign_note(s, SIGN_ESCAPED_DOT, root, e->path);
        }
        TRY(listescape_decode(e->path, (struct disk_naming){.ns.dot_separator = false}, "", arena, &name));
        if (name.misfit) {
            sign_note(s, SIGN_ESCAPED_SLASH, root, e->path);
        }
        if (e->path[0] != '.' && strchr(e->path, '.') != NULL) {
            sign_note(s, SIGN_FS_WITH_DOT, root, e->path);
        }
    }
    return OK;
}

static bool has_inbox_folder(const struct walk_entry *entries, struct layout layout)
{
    bool found = layout.dirname[0] != '\0' && !layout.dirname_guessed;
    for (const struct walk_entry *e = entries; e != NULL; e = e->next) {
        found |= e->kind == WALK_FOLDER && slice_iamong(slice_str(e->path), "INBOX .INBOX ");
    }
    return found;
}

static void other_store_examine(struct maildir_search *s, const struct tree_dir *root, const struct walk_entry *entries)
{
    sign_look_for(s, SIGN_DBOX, root, "mailboxes");
    sign_look_for(s, SIGN_MBOX, root, ".imap");
    sign_look_for(s, SIGN_MBOX, root, ".subscriptions");
    sign_look_for(s, SIGN_MBOX, root, "inbox");
    for (const struct walk_entry *e = entries; e != NULL; e = e->next) {
        if (e->kind == WALK_FOLDER && slice_iamong(slice_str(e->path), "Maildir .Maildir mail ")) {
            sign_note(s, SIGN_HOME, root, e->path);
        }
    }
}

static enum err maildir_examine(struct maildir_search *s, const struct tree_dir *root)
{
    SCOPED_ARENA(arena, PROBE_BYTES_MAX);
    SCOPED_BUF(why, FINDINGS_BYTES_MAX);
    struct walk_entry *entries = NULL;
    s->accounts++;
    if (walk_folders(root, true, &arena, &entries, &why) != OK && s->seen_at[SIGN_UNREADABLE] == NULL) {
        s->seen_at[SIGN_UNREADABLE] = arena_slice_str(&s->arena, buf_slice(&why));
    }
    const struct layout layout = layout_of(root, entries);
    if (!tree_has(root, "cur") && !has_inbox_folder(entries, layout)) {
        other_store_examine(s, root, entries);
        return OK;
    }
    s->with_folders += layout.fs != NULL || layout.plus_plus != NULL;
    sign_note(s, SIGN_MAILDIR, root, "");
    sign_look_for(s, SIGN_DOVECOT, root, UIDLIST_FILE);
    sign_look_for(s, SIGN_DOVECOT, root, "dovecot-uidvalidity");
    sign_look_for(s, SIGN_COURIER, root, UIDLIST_COURIER_FILE);
    sign_note(s, SIGN_PLUS_PLUS, root, layout.plus_plus);
    sign_note(s, SIGN_FS, root, layout.fs);
    if (layout.dirname[0] != '\0') {
        s->seen_at[SIGN_DIRNAME] = arena_strdup(&s->arena, layout.dirname);
    }
    return names_examine(s, root, entries, &arena);
}

/* --- the accounts --- */

static bool search_goes_on(const struct maildir_search *s)
{
    return s->with_folders < ACCOUNTS_WITH_FOLDERS && s->accounts < ACCOUNTS_MAX && s->tries < TRIES_MAX;
}

/* `path` is what the pattern has become so far, and `rest` is its other parts. A part with a code stands for each
 * directory that begins as it does. Links are followed up to the last such part, as far as tree_open_path allows. */
static enum err maildirs_find(struct maildir_search *s, const char *path, const char *rest)
{
    SCOPED_ARENA(arena, PROBE_BYTES_MAX);
    SCOPED_BUF(why, FINDINGS_BYTES_MAX);
    SCOPED_DIR(dir);
    const char *code = strchr(rest, '%');
    const char *part = code == NULL ? rest + strlen(rest) : code;
    while (code != NULL && part > rest && part[-1] != '/') {
        part--;
    }
    const char *whole = arena_printf(&arena, "%s%.*s", path, (int)(part - rest), rest);
    TRY_ALLOC(whole);
    s->tries++;
    if (tree_open_path(whole, code == NULL && path[0] != '\0' ? strlen(path) : strlen(whole), &dir, &why) != OK) {
        return OK;
    }
    if (code == NULL) {
        return maildir_examine(s, &dir);
    }
    SCOPED_NAMES(names);
    if (tree_names(&dir, &names, &why) != OK) {
        return OK;
    }
    for (const char *name = tree_next(&names); name != NULL && search_goes_on(s); name = tree_next(&names)) {
        const char *next = arena_printf(&arena, "%s%s", whole, name);
        TRY_ALLOC(next);
        if (strncmp(name, part, (size_t)(code - part)) == 0 && (name[0] != '.' || part[0] == '.')) {
            TRY(maildirs_find(s, next, code + strcspn(code, "/")));
        }
    }
    return OK;
}

/* --- what is said --- */

/* Courier's files stay behind when Dovecot takes over. */
static bool is_of_courier(const struct maildir_search *s)
{
    return s->seen_at[SIGN_COURIER] != NULL && s->seen_at[SIGN_DOVECOT] == NULL;
}

static const char *server_seen(const struct maildir_search *s)
{
    if (is_of_courier(s)) {
        return "Courier";
    }
    return s->seen_at[SIGN_DOVECOT] != NULL ? "Dovecot" : "an unknown server";
}

static const char *layout_seen(const struct maildir_search *s)
{
    static const char *const words[2][2] = {{"no folder that shows the layout", "the layout fs"},
                                            {"the layout maildir++", "the layouts maildir++ and fs"}};
    return words[s->seen_at[SIGN_PLUS_PLUS] != NULL][s->seen_at[SIGN_FS] != NULL];
}

static const char *separator_seen(const struct maildir_search *s)
{
    if (is_of_courier(s)) {
        return "the separator is '.', and the prefix INBOX.";
    }
    if (s->seen_at[SIGN_ESCAPED_DOT] != NULL) {
        return "listescape names show that the separator is '/'";
    }
    if (s->seen_at[SIGN_ESCAPED_SLASH] != NULL) {
        return "listescape names show that the separator is '.'";
    }
    if (s->seen_at[SIGN_FS] != NULL && s->seen_at[SIGN_PLUS_PLUS] == NULL) {
        return "the separator is '/' unless the server sets another";
    }
    return "the separator is '.' unless the server sets another";
}

static void sight_report(const struct maildir_search *s)
{
    const char *dirname = s->seen_at[SIGN_DIRNAME];
    if (s->seen_at[SIGN_MAILDIR] == NULL) {
        findings_report(
            s->options, s->accounts > 0 ? READER_PROBLEM : READER_NOTE,
            "Maildir: none is found at %s, so the options of `source add` cannot be checked against the files",
            s->source->maildir);
        return;
    }
    findings_report(s->options, READER_NOTE, "Maildir: files of %s, with %s%s%s; %s (accounts looked at: %zu)",
                    server_seen(s), layout_seen(s),
                    dirname == NULL ? "" : " and DIRNAME=", dirname == NULL ? "" : dirname, separator_seen(s),
                    s->accounts);
}

static void misfits_report(const struct maildir_search *s)
{
    const Pb__Source *source = s->source;
    const bool fs = source->layout == PB__SOURCE__LAYOUT__FS;
    const bool files_only = source->imap == NULL || source->user[0] == '\0'; /* else the server tells the names */
    const bool dot = source->separator[0] != '/';
    const struct {
        enum sign sign;
        bool misfits;
        const char *text;
    } all[] = {
        {SIGN_FS, !fs, " is stored in the layout fs, and is only read with --layout fs"},
        {SIGN_PLUS_PLUS, fs, " is stored in the Maildir++ layout, which --layout fs does not fit"},
        {SIGN_ESCAPED_DOT, files_only && dot, " has a dot in its name, which needs --separator /"},
        {SIGN_FS_WITH_DOT, files_only && dot && fs, " has a dot in its name, which needs --separator /"},
        {SIGN_ESCAPED_SLASH, files_only && !dot, " has a slash in its name, which needs --separator ."},
        {SIGN_COURIER, files_only && is_of_courier(s) && (!dot || source->prefix[0] == '\0'),
         " was written by Courier, whose clients expect --prefix INBOX. and --separator ."},
        {SIGN_DBOX, true, " is mdbox or sdbox, which can only be read by --imap"},
        {SIGN_MBOX, true, " has mbox files, which can only be read by --imap"},
        {SIGN_HOME, true, " is a Maildir, but --maildir names the directory above it"},
        {SIGN_UNREADABLE, true, ""},
    };
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        if (all[i].misfits && s->seen_at[all[i].sign] != NULL) {
            findings_report(s->options, READER_PROBLEM, "Maildir: %s%s", s->seen_at[all[i].sign], all[i].text);
        }
    }
}

enum err maildir_probe(const Pb__Source *source, const struct reader_options *options)
{
    SCOPED(maildir_search_fini) struct maildir_search s = {.source = source, .options = options};
    arena_init(&s.arena, PROBE_BYTES_MAX);
    TRY(maildirs_find(&s, "", source->maildir));
    sight_report(&s);
    misfits_report(&s);
    return OK;
}
