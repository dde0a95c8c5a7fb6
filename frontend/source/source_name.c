#include "frontend/source/source_name.h"

#include "proto/base/explain.h"
#include "proto/message/mail_address.h"

#define NAME_SEPARATORS "\\/*" /* that servers take between the master and the account */

enum err source_name_write(const char *format, const char *master, const char *user, struct buf *out, struct buf *why)
{
    const struct mail_address parts = mail_address_split_str(user);
    const struct slice codes = slice_str("undm%");
    const struct slice values[] = {slice_str(user), parts.local, parts.domain, slice_str(master), slice_str("%")};
    bool names_user = false;
    if (strpbrk(user, NAME_SEPARATORS) != NULL) {
        return EXPLAIN(
            why, ERR_INVAL,
            "the user's name contains one of %s, so the old server could take it for the name of another account",
            NAME_SEPARATORS);
    }
    for (const char *p = format; *p != '\0'; p++) {
        if (*p != '%') {
            TRY(buf_append_u8(out, (uint8_t)*p));
            continue;
        }
        const size_t i = slice_find(codes, (uint8_t) * ++p);
        if (i == codes.n) {
            return EXPLAIN(why, ERR_INVAL, "a login format may contain only the codes %%u, %%n, %%d and %%m");
        }
        names_user = names_user || *p == 'u' || *p == 'n';
        TRY(buf_append_slice(out, values[i]));
    }
    if (!names_user) {
        return EXPLAIN(
            why, ERR_INVAL,
            "a login format needs %%u or %%n; otherwise all users would log in to the same account on the old server");
    }
    return buf_append_u8(out, '\0');
}
