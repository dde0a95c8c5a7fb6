/* What a vacation reply may have, for files and for verbs. */
#pragma once

#include "proto/base/phrase.h"
#include "proto/schema/setting.pb-c.h"

/* What is wrong with it, or NULL. *out_member is the member at fault. */
const struct phrase *import_vacation_problem(const Pb__Vacation *vacation, const char **out_member);
