/* What the fields of a brand may be. Pure. */
#pragma once

#include "proto/base/slice.h"

#define BRAND_NAME_BYTES_MAX 80
#define BRAND_URL_BYTES_MAX 240
#define BRAND_LOGO_BYTES_MAX (60 * 1024) /* with the other fields it fits one setting */

/* One line of UTF-8, without controls, also of direction, and without spaces at its ends. */
bool brand_name_valid(struct slice name);
/* "#rrggbb" */
bool brand_color_valid(struct slice color);
/* An http or https URL in ASCII, without a user's name. It may have a query and a fragment. */
bool brand_url_valid(struct slice url);
/* "image/png" or "image/jpeg", by the file's first bytes. NULL for all else. Only browsers decode the picture. */
const char *brand_logo_type(struct slice file);
