#include "frontend/http/http_json.h"

#define DEPTH_MAX 16

/* Jansson recurses up to 2,048 levels, for which a fiber's stack is too small. */
static bool is_shallow(struct slice text)
{
    size_t depth = 0;
    bool in_string = false;
    for (size_t i = 0; i < text.n && depth <= DEPTH_MAX; i++) {
        uint8_t c = text.p[i];
        if (in_string) {
            i += c == '\\';
            in_string = c != '"';
        } else {
            in_string = c == '"';
            depth += c == '[' || c == '{';
            depth -= (c == ']' || c == '}') && depth > 0;
        }
    }
    return depth <= DEPTH_MAX;
}

json_t *http_json_parse(struct slice text, size_t flags)
{
    if (text.n == 0 || !is_shallow(text)) {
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
