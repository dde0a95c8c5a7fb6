#include "frontend/verify/dkim/dkim_coverage.h"

#include "frontend/verify/dkim/dkim_tags.h"
#include "proto/message/message.h"

bool dkim_is_signature_field(struct slice name)
{
    return slice_ieq_str(name, "DKIM-Signature") || slice_ieq_str(name, "ARC-Message-Signature");
}

bool dkim_is_signing_field(struct slice name)
{
    return dkim_is_signature_field(name) || slice_ieq_str(name, "ARC-Seal") ||
           slice_ieq_str(name, "ARC-Authentication-Results");
}

bool dkim_signature_covers(struct slice value, struct slice name)
{
    struct dkim_tags tags;
    if (!dkim_tags_parse(value, &tags) || dkim_tags_find(&tags, "h") == NULL) {
        return true;
    }
    struct slice list = dkim_tags_get(&tags, "h", "");
    for (struct slice listed; dkim_list_take(&list, &listed);) {
        if (slice_ieq(listed, name)) {
            return true;
        }
    }
    return false;
}

bool dkim_header_covers(struct slice header, struct slice name)
{
    struct slice field_name, value, field;
    if (dkim_is_signing_field(name)) {
        return true;
    }
    while (msg_header_next(&header, &field_name, &value, &field)) {
        if (dkim_is_signature_field(field_name) && dkim_signature_covers(value, name)) {
            return true;
        }
    }
    return false;
}
