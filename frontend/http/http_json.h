/* Documents in JSON, as servers answer with them. Pure. */
#pragma once

#include <jansson.h>

#include "proto/base/scope.h"
#include "proto/base/slice.h"

/* flags: those of json_loadb. NULL: it is no JSON object, or nested too deeply. */
json_t *http_json_parse(struct slice text, size_t flags);
void http_json_drop(json_t **json);
#define SCOPED_JSON(name) SCOPED(http_json_drop) json_t *name
/* The member's text; "" when there is none. The object may be NULL. */
const char *http_json_text(const json_t *object, const char *member);
