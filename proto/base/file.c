#include "proto/base/file.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/file_open.h"

static enum err file_explain(struct buf *why, const char *path, const char *what, enum err e)
{
    if (why != NULL && buf_printf(why, "%s: %s", path, what) != OK) {
        buf_reset(why); /* the error is enough */
    }
    return e;
}

static enum err read_all(int fd, struct buf *out)
{
    for (;;) {
        uint8_t *p;
        TRY(buf_reserve(out, 4096, &p));
        ssize_t n = read(fd, p, 4096);
        if (n == 0) {
            return OK;
        }
        if (n < 0 && errno != EINTR) {
            return ERR_HERE(ERR_IO);
        }
        if (n > 0) {
            buf_commit(out, (size_t)n);
        }
    }
}

enum err file_read(const char *path, struct buf *out, struct buf *why)
{
    int fd = file_open_read(path);
    if (fd < 0) {
        return file_explain(why, path, strerror(errno), ERR_HERE(ERR_IO));
    }
    enum err e = read_all(fd, out);
    (void)close(fd); /* only read from */
    if (e != OK) {
        return file_explain(why, path, e == ERR_IO ? "cannot be read" : err_text(e), e);
    }
    return OK;
}
