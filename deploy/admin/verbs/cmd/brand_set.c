#include "deploy/admin/verbs/tenants/brand_change.h"
#include "deploy/admin/verbs/tenants/brand_values.h"
#include "proto/base/b64.h"
#include "proto/base/scope.h"

#define INPUT_BYTES_MAX (2 * BRAND_LOGO_BYTES_MAX)
#define WHY_BYTES_MAX 4096

static enum err brand_name_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!brand_name_valid(slice_str(text))) {
        return verb_fail(v, ERR_INVAL, p->name,
                         CODED("brand_name", "the brand name must be at most 80 bytes long, without control characters "
                                             "or leading or trailing spaces"));
    }
    return OK;
}

static enum err brand_color_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!brand_color_valid(slice_str(text))) {
        return verb_fail(v, ERR_INVAL, p->name,
                         CODED("brand_color", "the colour must be in hexadecimal notation, such as #0a7d55"));
    }
    return OK;
}

static enum err brand_url_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!brand_url_valid(slice_str(text))) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("brand_url",
                  "the URL must begin with https:// or http://, and must consist of at most 240 ASCII characters"));
    }
    return OK;
}

#define FIELD_USE (PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED)

static const struct verb_param brand_set_params[] = {
    VERB_BRAND_OWNER_PARAM,
    {"name", PARAM_TEXT, FIELD_USE, "Name of the mail service, as shown to customers.", .check = brand_name_check},
    {"color", PARAM_TEXT, FIELD_USE, "Brand colour in hexadecimal notation, such as #0a7d55.",
     .check = brand_color_check},
    {"help_url", PARAM_TEXT, FIELD_USE, "URL of the page where users can get help.", .label = "URL",
     .check = brand_url_check},
    {"webmail_url", PARAM_TEXT, FIELD_USE, "URL of the webmail application.", .label = "URL", .check = brand_url_check},
    {"logo", PARAM_INPUT, FIELD_USE,
     "Logo, as a PNG or JPEG file of at most 60 KiB. In JSON, the file must be encoded as base64.", .label = "FILE"},
    {NULL},
};

static enum err logo_read(struct verb *v, struct buf *out)
{
    SCOPED_BUF(input, INPUT_BYTES_MAX);
    SCOPED_BUF(why, WHY_BYTES_MAX);
    enum err e = verb_read(v, "logo", &input, &why);
    if (e == OK && brand_logo_type(buf_slice(&input)) != NULL) {
        e = buf_append_slice(out, buf_slice(&input));
    } else if (e == OK) {
        e = b64_decode(out, slice_trim(buf_slice(&input)));
    }
    if (e == ERR_LIMIT || out->len > BRAND_LOGO_BYTES_MAX) {
        return verb_fail(
            v, ERR_INVAL, "logo",
            CODED("brand_logo_size",
                  "the logo must not be larger than 60 KiB; the console can scale a larger image down for you"));
    }
    if (e == ERR_INVAL || (e == OK && brand_logo_type(buf_slice(out)) == NULL)) {
        return verb_fail(v, ERR_INVAL, "logo", CODED("brand_logo_type", "the logo must be a PNG or JPEG file"));
    }
    return verb_fail_coded(v, e, "input.unreadable", &why);
}

/* PUT too keeps what it leaves out, so that it need not carry the logo each time. */
static bool is_named(const struct verb *v, const char *param)
{
    return verb_given(v, param) || verb_cleared(v, param);
}

static void text_take(const struct verb *v, const char *param, char **io)
{
    if (is_named(v, param)) {
        *io = (char *)(uintptr_t)verb_text_or(v, param, "");
    }
}

static void brand_fields_take(struct verb *v, Pb__Brand *io, void *logo)
{
    const struct slice file = buf_slice(logo);
    text_take(v, "name", &io->name);
    text_take(v, "color", &io->color);
    text_take(v, "help_url", &io->help_url);
    text_take(v, "webmail_url", &io->webmail_url);
    if (is_named(v, "logo")) {
        io->logo = (ProtobufCBinaryData){file.n, (uint8_t *)(uintptr_t)file.p};
    }
}

static enum err brand_set_run(struct verb *v)
{
    SCOPED_BUF(logo, INPUT_BYTES_MAX);
    if (verb_given(v, "logo")) {
        TRY(logo_read(v, &logo));
    }
    TRY(verb_brand_change(v, brand_fields_take, &logo));
    return verb_brand_give(v);
}

VERB(brand_set) = {
    .name = "brand set",
    .group = GROUP_CUSTOMERS,
    .help = "set the name, logo, colour and links that customers see; values that you omit are not changed",
    .params = brand_set_params,
    .fields = verb_brand_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_TENANT,
    .run = brand_set_run,
    .route = "PUT|PATCH /v1/tenants/{tenant}/brand, PUT|PATCH /v1/brand",
    .role = ROLE_TENANT,
};
