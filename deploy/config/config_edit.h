/* Changes one key in the text of a configuration file, and leaves every other octet as it is. */
#pragma once

#include "proto/base/buf.h"

/* Replaces the key's value where it stands, nested or not; a new key becomes the last line. ERR_INVAL: the text is not
 * YAML in UTF-8, or has a form to which no line can be added, such as {...}. After an error the text is unchanged. */
MUST_CHECK enum err config_edit(struct buf *io_text, const char *key, const char *value);
