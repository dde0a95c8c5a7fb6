#include "deploy/program/verbs/directory/items.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_text.h"
#include "proto/base/file.h"
#include "proto/base/scope.h"

#define LINE_BYTES_MAX 8192

enum err old_file_read(const char *path, struct buf *out, struct buf *why)
{
    char chunk[64 * 1024];
    if (strcmp(path, "-") != 0) {
        return file_read(path, out, why);
    }
    for (size_t n = 1; n > 0;) {
        n = fread(chunk, 1, sizeof(chunk), stdin);
        TRY(buf_append(out, chunk, n));
    }
    if (ferror(stdin)) {
        return ERR_IO;
    }
    return OK;
}

static enum err message_print(const char *path, const struct import_message *m)
{
    SCOPED_BUF(line, LINE_BYTES_MAX);
    TRY(ctl_text_append(&line, strcmp(path, "-") == 0 ? "stdin" : path));
    if (m->line > 0) {
        TRY(buf_printf(&line, ":%u", m->line));
    }
    TRY(buf_append_str(&line, m->bad ? ": " : ": note: "));
    TRY(ctl_text_append(&line, m->text));
    fprintf(stderr, "%.*s\n", (int)line.len, (const char *)buf_slice(&line).p);
    return OK;
}

enum err old_file_messages_print(const char *path, const struct import_set *set)
{
    for (size_t i = 0; i < set->n_messages; i++) {
        TRY(message_print(path, import_message_at(set, i)));
    }
    return OK;
}

static enum err items_take(const struct old_items *items, struct import_set *set, struct import_list *out,
                           struct buf *why)
{
    SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
    for (size_t i = 0; i < items->n_words; i++) {
        TRY(import_list_add(set, items->kind, 0, slice_str(items->words[i]), out));
    }
    if (set->n_bad > 0 || items->path == NULL) {
        return old_file_messages_print("pillarbox ctl", set);
    }
    TRY(old_file_read(items->path, &file, why));
    TRY(import_list_read(set, items->kind, &file, out));
    return old_file_messages_print(items->path, set);
}

bool old_items_read(const struct old_items *items, struct import_set *set, struct verb_set *out)
{
    struct import_list list = {.n = 0};
    SCOPED_BUF(why, LINE_BYTES_MAX);
    enum err e = items_take(items, set, &list, &why);
    if (e != OK) {
        old_fail_why(items->what, slice_trim(buf_slice(&why)), e);
        return false;
    }
    if (set->n_bad > 0) {
        fprintf(stderr, "pillarbox ctl: %s: nothing was changed\n", items->what);
        return false;
    }
    *out = verb_set_of(list.items, list.n);
    return true;
}

void verb_file_messages(struct verb *v, const char *label, const struct import_set *set)
{
    for (size_t i = 0; i < set->n_messages; i++) {
        const struct import_message *m = import_message_at(set, i);
        char line[16] = "";
        SCOPED_ARENA(arena, SIZE_MAX / 2);
        if (m->line > 0) {
            snprintf(line, sizeof(line), ":%u", m->line);
        }
        verb_advise(v, "%s%s: %s%s", verb_safe(&arena, label), line,
                    m->bad ? "" : "note: ", verb_safe(&arena, m->text));
    }
}

static enum err items_gather(struct verb *v, const char *param, import_item_kind kind, struct import_set *set,
                             struct import_list *out)
{
    const struct verb_texts values = verb_texts(v, param);
    SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
    SCOPED_BUF(why, LINE_BYTES_MAX);
    for (size_t i = 0; i < values.n; i++) {
        TRY(import_list_add(set, kind, 0, slice_str(values.list[i]), out));
    }
    if (set->n_bad > 0 || !verb_given(v, "file")) {
        verb_file_messages(v, "pillarbox ctl", set);
        return OK;
    }
    TRY(verb_fail_why(v, verb_read(v, "file", &file, &why), &why));
    TRY(import_list_read(set, kind, &file, out));
    verb_file_messages(v, verb_input_label(v, "file"), set);
    return OK;
}

enum err verb_items_read(struct verb *v, const char *param, import_item_kind kind, struct import_set *set,
                         struct verb_set *out)
{
    struct import_list list = {.n = 0};
    enum err e = items_gather(v, param, kind, set, &list);
    TRY(verb_fail_why(v, e, &(struct buf){0}));
    if (set->n_bad > 0) {
        return verb_fail(v, ERR_INVAL, param, "nothing was changed");
    }
    *out = verb_set_of(list.items, list.n);
    return OK;
}
