#include "deploy/admin/readers/maildir/read_names.h"

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/format/listescape.h"
#include "deploy/admin/readers/maildir/layout.h"

static const char *dirname_read(const struct reading *r, const struct walk_entry *entries)
{
    if (!r->naming.fs) {
        return "";
    }
    const struct layout layout = layout_of(&r->root, entries);
    if (layout.plus_plus != NULL) {
        findings_report(&r->options, READER_PROBLEM,
                        "%s/%s is stored in the Maildir++ layout, so --layout fs gives such folders wrong names",
                        r->root.path, layout.plus_plus);
    }
    if (layout.dirname_guessed) {
        findings_report(&r->options, READER_NOTE,
                        "%s: the directories named %s are treated as Dovecot's DIRNAME, and not as folders",
                        r->root.path, layout.dirname);
    }
    return layout.dirname;
}

enum err maildir_read_name_settings(const struct reading *r, const struct walk_entry *entries, struct arena *arena,
                                    struct name_settings *out)
{
    struct name_settings settings = {.dirname = dirname_read(r, entries)};
    for (const struct walk_entry *e = entries; e != NULL && settings.escape != LISTESCAPE_USUAL; e = e->next) {
        struct listescape_name name;
        TRY(listescape_decode(e->path, r->naming, settings.dirname, arena, &name));
        if (name.escape != '\0' && !name.doubtful) {
            settings.escape = name.escape;
        }
    }
    *out = settings;
    return OK;
}

/* A doubtful name is decoded only if another one shows its escape character. Otherwise it stays doubtful. */
static enum err escapes_decode(const struct reading *r, const char *escaped, struct name_settings settings,
                               struct arena *arena, struct listescape_name *out)
{
    TRY(listescape_decode(escaped, r->naming, settings.dirname, arena, out));
    out->doubtful &= out->escape != settings.escape;
    if (out->doubtful) {
        out->name = escaped;
    }
    return OK;
}

static void escapes_report(const struct reading *r, const char *path, struct listescape_name name)
{
    const char *other = namespace_separator((struct folder_namespace){.dot_separator = !r->naming.ns.dot_separator});
    if (name.misfit) {
        findings_report(&r->options, READER_PROBLEM,
                        "%s/%s has a listescape code for the separator, so its name needs --separator %s", r->root.path,
                        path, other);
    } else if (name.doubtful) {
        findings_report(&r->options, READER_NOTE,
                        "%s/%s keeps its name, because no other folder name confirms that %c is the escape character "
                        "of Dovecot's listescape plugin",
                        r->root.path, path, name.escape);
    } else if (name.escape != '\0' && name.escape != LISTESCAPE_USUAL) {
        findings_report(&r->options, READER_NOTE,
                        "%s/%s: its name is decoded as a listescape name, with the escape character %c", r->root.path,
                        path, name.escape);
    } else if (r->naming.fs && r->naming.ns.dot_separator && path[0] != '.' && strchr(path, '.') != NULL) {
        findings_report(
            &r->options, READER_NOTE,
            "%s/%s: clients will see '/' instead of the dot in this folder's name; use --separator / to keep the dot",
            r->root.path, path);
    }
}

enum err maildir_read_name(const struct reading *r, const struct walk_entry *entry, struct name_settings settings,
                           struct arena *arena, const char **out)
{
    struct slice on_disk = slice_str(entry->path + !r->naming.fs);
    const char *last = strrchr(entry->path, '/');
    const char *escaped;
    struct listescape_name name;
    if (last != NULL && entry->kind != WALK_DIRECTORY && strcmp(last + 1, settings.dirname) == 0) {
        on_disk.n -= strlen(last);
    }
    TRY(disk_name_decode(on_disk, r->naming.fs ? '/' : '.', r->naming.ns, arena, &escaped));
    TRY(escapes_decode(r, escaped, settings, arena, &name));
    if (entry->kind != WALK_DIRECTORY) {
        escapes_report(r, entry->path, name);
    }
    *out = name.name;
    return OK;
}

enum err maildir_read_subscribed_names(const struct reading *r, struct name_settings settings, struct arena *arena,
                                       struct reader_account *io)
{
    for (size_t i = 0; i < io->n_subscriptions; i++) {
        struct listescape_name name;
        TRY(escapes_decode(r, io->subscriptions[i], settings, arena, &name));
        io->subscriptions[i] = name.name;
    }
    return OK;
}
