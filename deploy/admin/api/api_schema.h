/* JSON schemas of parameters and cells, as api_params.c takes them and verbs/json/writer.c writes them. Each function
 * gives a new reference. */
#pragma once

#include <jansson.h>

#include "deploy/admin/api/api_routes.h"

#define API_SCHEMA_CODED "#/components/schemas/Coded"

json_t *api_schema_of_param(const struct verb_def *def, const struct verb_param *p);
/* The object that has the parameters which are not in the path. NULL: there are none. */
json_t *api_schema_of_body(const struct api_route *r);
/* cells may be NULL. */
json_t *api_schema_of_cells(const struct verb_cell *cells);
/* Adds a member to the schema of an object, and takes its reference. A dot in the name nests. */
void api_schema_add(json_t *object, const char *name, json_t *member);
/* Whether a request must have it. */
bool api_param_is_required(const struct verb_param *p);
