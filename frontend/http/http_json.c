#include "frontend/http/http_json.h"

#include "proto/base/json_outline.h"

#define DEPTH_MAX 16 /* Jansson recurses up to 2,048 levels, for which a fiber's stack is too small */

json_t *http_json_parse(struct slice text, size_t flags)
{
    if (text.n == 0 || json_outline_of(text).depth > DEPTH_MAX) {
        return NULL;
    }
    json_t *json = json_loadb((const char *)text.p, text.n, flags, NULL);
    if (!json_is_object(json)) {
        json_decref(json);
        return NULL;
    }
    return json;
}

void http_json_drop(json_t **json)
{
    json_decref(*json);
    *json = NULL;
}

const char *http_json_text(const json_t *object, const char *member)
{
    const char *text = json_string_value(json_object_get(object, member));
    return text == NULL ? "" : text;
}
