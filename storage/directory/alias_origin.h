/* Who has written an alias last, so that `account import --prune` removes only what an import has made. An alias
 * without a row has ORIGIN_OTHER. The row goes with its alias (dir_alias_del). */
#pragma once

#include "proto/schema/op.pb-c.h"
#include "storage/directory/directory.h"

bool dir_alias_origin_valid(Pb__AliasOrigin origin);
MUST_CHECK enum err dir_alias_origin_get(const struct store *s, const struct dir_name *n, Pb__AliasOrigin *out);
/* After dir_alias_put. */
MUST_CHECK enum err dir_alias_origin_put(const struct store *s, const struct dir_name *n, Pb__AliasOrigin origin);
