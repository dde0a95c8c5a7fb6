/* What an IMAP client sends after COMPRESS. An inflater that is fed in pieces, and suspended whenever it can be, must
 * give what one gives that is never suspended. The first byte is the size of the pieces. */
#include <cstdint>
#include <cstdlib>
#include <string>

extern "C" {
#include "frontend/imap/session/imap_inflate.h"
#include "proto/base/scope.h"
}

namespace
{

const size_t IN_BYTES_MAX = 4096; /* below the limit for input without output; gives 4 MB at most */

enum err inflate_piece(imap_inflater *z, slice in, bool suspends, std::string *plain)
{
    while (in.n > 0 || z->more) {
        SCOPED_BUF(out, IMAP_INFLATE_OUT_BYTES);
        size_t taken = 0;
        enum err e = imap_inflate(z, in, &out, &taken);
        plain->append(reinterpret_cast<const char *>(buf_slice(&out).p), out.len);
        TRY(e);
        in = slice_sub(in, taken, in.n);
        if (suspends) {
            (void)imap_inflater_suspend(z);
        }
    }
    return OK;
}

std::string inflated(slice in, size_t piece, bool suspends)
{
    SCOPED(imap_inflater_fini) imap_inflater z = {};
    std::string plain;
    enum err e = OK;
    for (size_t at = 0; at < in.n && e == OK; at += piece) {
        e = inflate_piece(&z, slice_sub(in, at, at + piece), suspends, &plain);
    }
    return plain + err_name(e);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 1) {
        return 0;
    }
    slice in = slice_sub(slice_make(data, size), 1, IN_BYTES_MAX);
    if (inflated(in, IN_BYTES_MAX, false) != inflated(in, size_t{data[0]} + 1, true)) {
        abort();
    }
    return 0;
}
