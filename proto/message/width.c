#include "proto/message/width.h"

#include <utf8proc.h>

size_t width_columns(struct slice utf8)
{
    size_t columns = 0;
    while (utf8.n > 0) {
        utf8proc_int32_t c;
        utf8proc_ssize_t n = utf8proc_iterate(utf8.p, (utf8proc_ssize_t)utf8.n, &c);
        if (n <= 0) {
            c = '?';
            n = 1;
        }
        columns += (size_t)utf8proc_charwidth(c);
        utf8 = slice_sub(utf8, (size_t)n, utf8.n);
    }
    return columns;
}
