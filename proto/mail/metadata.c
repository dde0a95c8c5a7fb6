#include "proto/mail/metadata.h"

bool metadata_name_is_valid(struct slice name)
{
    if (!slice_istarts_with(name, "/private/") && !slice_istarts_with(name, "/shared/")) {
        return false;
    }
    if (name.n > METADATA_NAME_BYTES_MAX || name.p[name.n - 1] == '/') {
        return false;
    }
    for (size_t i = 1; i < name.n; i++) {
        uint8_t c = name.p[i];
        if (c < ' ' || c > '~' || c == '*' || c == '%' || (c == '/' && name.p[i - 1] == '/')) {
            return false;
        }
    }
    return true;
}

bool metadata_name_is_readable(struct slice name)
{
    return metadata_name_is_valid(name) || slice_ieq_str(name, "/private") || slice_ieq_str(name, "/shared");
}

bool metadata_name_is_within(struct slice name, struct slice top, uint32_t depth)
{
    uint32_t levels = 0;
    if (!slice_ieq(slice_sub(name, 0, top.n), top) || (name.n > top.n && name.p[top.n] != '/')) {
        return false;
    }
    for (size_t i = top.n; i < name.n; i++) {
        levels += name.p[i] == '/';
    }
    return levels <= depth;
}

bool metadata_name_is_shared(struct slice name)
{
    return slice_istarts_with(name, "/shared/");
}
