#include "frontend/mail/brand.h"

#include "proto/message/compose.h"

#define LINE_CHARACTERS_MAX 240 /* of up to four bytes each, so they fit a line of mail */

enum err brand_put_from(struct buf *out, const Pb__Brand *brand, const char *otherwise)
{
    if (!brand_has_name(brand)) {
        return buf_printf(out, "From: %s", otherwise);
    }
    TRY(buf_append_str(out, "From:"));
    return msg_compose_phrase(out, slice_str(brand->name));
}

static enum err signature_line_put(struct buf *out, const char *label, const char *text)
{
    if (text[0] == '\0') {
        return OK;
    }
    TRY(buf_append_str(out, label));
    TRY(msg_compose_line(out, slice_str(text), LINE_CHARACTERS_MAX));
    return buf_append_str(out, "\r\n");
}

enum err brand_put_signature(struct buf *out, const Pb__Brand *brand)
{
    if (brand == NULL || (brand->name[0] == '\0' && brand->help_url[0] == '\0' && brand->webmail_url[0] == '\0')) {
        return OK;
    }
    TRY(buf_append_str(out, "\r\n-- \r\n"));
    TRY(signature_line_put(out, "", brand->name));
    TRY(signature_line_put(out, "", brand->help_url));
    return signature_line_put(out, "Webmail: ", brand->webmail_url);
}
