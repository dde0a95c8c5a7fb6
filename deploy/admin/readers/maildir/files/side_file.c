#include "deploy/admin/readers/maildir/files/side_file.h"

#include "deploy/admin/readers/maildir/files/findings.h"

enum err side_file_fail(struct side_file *f, enum err e, const struct buf *why)
{
    if (e == OK || e == ERR_NOMEM) {
        return e;
    }
    findings_report(f->options, READER_PROBLEM, "%.*s; %s", (int)why->len, (const char *)buf_slice(why).p, f->loss);
    f->unreadable = true;
    return OK;
}

enum err side_file_read(struct side_file *f, struct buf *out)
{
    SCOPED_BUF(why, FINDINGS_BYTES_MAX);
    buf_reset(out);
    if (!tree_has(f->dir, f->name)) {
        return OK;
    }
    const enum err e = tree_read(f->dir, f->name, out, &why);
    if (e != OK) {
        buf_reset(out);
    }
    return side_file_fail(f, e, &why);
}

void side_file_note_damage(const struct side_file *f, size_t line)
{
    if (line == 0 || f->unreadable) {
        return;
    }
    findings_report(f->options, READER_NOTE, "%s/%s is damaged or cut off in line %zu, or has an unknown version; %s",
                    f->dir->path, f->name, line, f->loss);
    if (f->damaged != NULL) {
        *f->damaged = true;
    }
}
