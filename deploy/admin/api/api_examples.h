/* The examples of the OpenAPI document. They are in examples.json, which the build puts into the program. */
#pragma once

#include <jansson.h>

#include "proto/base/err.h"

/* Made by examples.cmake. Ends with a NUL. */
extern const unsigned char api_examples_text[];

/* Adds them to the operations of the document's `paths`. ERR_NOMEM. */
MUST_CHECK enum err api_examples_add(json_t *paths);
