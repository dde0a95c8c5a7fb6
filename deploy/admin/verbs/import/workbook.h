/* A workbook cannot travel as a JSON text, so it never reaches `account import`. The API asks here why. */
#pragma once

#include "deploy/admin/verbs/context/def.h"
#include "proto/base/slice.h"

/* What to tell the sender of a body that was not understood, if it holds a workbook for an import. Otherwise NULL. */
const struct phrase *verb_workbook_advice(const struct verb_def *def, struct slice body);
