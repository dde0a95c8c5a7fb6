#include "deploy/admin/api/api_examples.h"

#include "frontend/http/http_json.h"

/* `holder` is a request's body or a response, and has one media type. Without it or an example nothing happens. */
static void content_exemplify(json_t *holder, json_t *example)
{
    json_object_set(json_object_iter_value(json_object_iter(json_object_get(holder, "content"))), "example", example);
}

static void operation_exemplify(json_t *operation, const json_t *example)
{
    const json_t *parameters = json_object_get(operation, "parameters");
    const json_t *responses = json_object_get(operation, "responses");
    for (size_t i = 0; i < json_array_size(parameters); i++) {
        json_t *p = json_array_get(parameters, i);
        json_object_set(p, "example",
                        json_object_get(json_object_get(example, "parameters"), http_json_text(p, "name")));
    }
    content_exemplify(json_object_get(operation, "requestBody"), json_object_get(example, "request"));
    content_exemplify(json_object_get(responses, "200"), json_object_get(example, "answer"));
    content_exemplify(json_object_get(responses, "201"), json_object_get(example, "answer"));
}

enum err api_examples_add(json_t *paths)
{
    SCOPED_JSON(examples) = http_json_parse(slice_str((const char *)api_examples_text), 0);
    TRY_ALLOC(examples);
    for (void *path = json_object_iter(paths); path != NULL; path = json_object_iter_next(paths, path)) {
        json_t *methods = json_object_iter_value(path);
        for (void *it = json_object_iter(methods); it != NULL; it = json_object_iter_next(methods, it)) {
            json_t *operation = json_object_iter_value(it);
            operation_exemplify(operation, json_object_get(examples, http_json_text(operation, "operationId")));
        }
    }
    return OK;
}
