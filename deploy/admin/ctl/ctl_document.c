#include "deploy/admin/ctl/ctl_document.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/admin/ctl/ctl_text.h"
#include "deploy/admin/verbs/context/note.h"

/* A reader that has gone (`| head`) knows that it gets no more. */
static enum err document_fail(struct verb *v, const struct ctl_document *d)
{
    if (errno == EPIPE) {
        return ERR_HERE(ERR_IO);
    }
    return verb_fail(v, ERR_HERE(ERR_IO), NULL, "%s: %s", d->path, strerror(errno));
}

/* A link, a pipe or a device is written in place. Anything else is replaced only by a whole document. */
static int descriptor_open(struct ctl_document *d)
{
    struct stat st;
    if (strcmp(d->path, "-") == 0) {
        return dup(STDOUT_FILENO);
    }
    if (lstat(d->path, &st) == 0 && !S_ISREG(st.st_mode)) {
        return open(d->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    }
    snprintf(d->draft, sizeof(d->draft), "%s.XXXXXX", d->path);
    int fd = mkostemp(d->draft, O_CLOEXEC);
    if (fd < 0) {
        d->draft[0] = '\0';
    }
    return fd;
}

/* Also a file that the shell has made for stdout becomes its owner's alone. */
enum err ctl_document_open(struct verb *v, struct ctl_document *d, const char *path, bool secret)
{
    struct stat st;
    d->path = path;
    int fd = descriptor_open(d);
    if (fd < 0) {
        return document_fail(v, d);
    }
    d->file = fdopen(fd, "w");
    if (d->file == NULL || fstat(fd, &st) != 0) {
        return document_fail(v, d);
    }
    d->to_terminal = isatty(fd);
    if (secret && S_ISREG(st.st_mode) && (st.st_mode & 077) != 0 && fchmod(fd, st.st_mode & 0700) != 0) {
        verb_warn(v, "other users of this machine can read the output file, and its mode cannot be changed");
    }
    return OK;
}

/* Errors of stdout are looked for when the command has ended. */
enum err ctl_document_write(struct verb *v, struct ctl_document *d, struct slice bytes)
{
    FILE *to = d->file != NULL ? d->file : stdout;
    if (d->to_terminal || (to == stdout && ctl_text_reader() == CTL_FOR_PEOPLE)) {
        ctl_text_lines(CTL_FOR_PEOPLE, to, bytes);
    } else if (bytes.n > 0 && fwrite(bytes.p, bytes.n, 1, to) != 1 && to != stdout) {
        return document_fail(v, d);
    }
    return OK;
}

enum err ctl_document_close(struct verb *v, struct ctl_document *d)
{
    if (fflush(d->file) != 0 ||
        (d->draft[0] != '\0' && (fsync(fileno(d->file)) != 0 || rename(d->draft, d->path) != 0))) {
        return document_fail(v, d);
    }
    d->draft[0] = '\0';
    return OK;
}

void ctl_document_fini(struct ctl_document *d)
{
    if (d->file != NULL) {
        fclose(d->file);
    }
    if (d->draft[0] != '\0') {
        unlink(d->draft);
    }
}
