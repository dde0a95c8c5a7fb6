#include "deploy/admin/verbs/recovery/texts.h"

#include <jansson.h>
#include <stdio.h>

#include "deploy/admin/console_files.h"
#include "proto/base/scope.h"

#define PATH_BYTES 32

static void tree_drop(json_t **tree)
{
    json_decref(*tree);
}

static enum err template_expand(struct buf *out, const char *text, const struct verb_placeholder *values)
{
    while (*text != '\0') {
        const struct verb_placeholder *p = values;
        while (p->name != NULL && strncmp(text, p->name, strlen(p->name)) != 0) {
            p++;
        }
        TRY(buf_append_slice(out, p->name != NULL ? slice_str(p->text) : slice_make(text, 1)));
        text += p->name != NULL ? strlen(p->name) : 1;
    }
    return OK;
}

/* ERR_NOTFOUND. */
static enum err language_put(struct buf *out, const char *language, const char *key,
                             const struct verb_placeholder *values)
{
    char path[PATH_BYTES];
    const struct console_file *file = console_files;
    snprintf(path, sizeof(path), "/texts/%.*s.json", (int)strcspn(language, "-_"), language);
    while (file->path != NULL && !slice_ieq_str(slice_str(path), file->path)) {
        file++;
    }
    if (file->path == NULL) {
        return ERR_NOTFOUND;
    }
    SCOPED(tree_drop) json_t *tree = json_loadb((const char *)file->bytes, file->n, 0, NULL);
    TRY_ALLOC(tree);
    const char *text = json_string_value(json_object_get(tree, key));
    if (text == NULL) {
        return ERR_NOTFOUND;
    }
    return template_expand(out, text, values);
}

enum err verb_texts_put(struct buf *out, const char *language, const char *key, const struct verb_placeholder *values)
{
    enum err e = language_put(out, language, key, values);
    if (e == ERR_NOTFOUND) {
        e = language_put(out, "en", key, values);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return e;
}
