#include "deploy/admin/verbs/users/items.h"

#include <stdio.h>

#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

#define LINE_BYTES_MAX 8192

void verb_file_messages(struct verb *v, const char *label, const struct import_set *set)
{
    for (size_t i = 0; i < set->n_messages; i++) {
        const struct import_message *m = import_message_at(set, i);
        char line[16] = "";
        SCOPED_ARENA(arena, SIZE_MAX / 2);
        if (m->line > 0) {
            snprintf(line, sizeof(line), ":%u", m->line);
        }
        verb_advise(v, CODED("list.remark file _ _ diagnosis", "%s%s: %s%s"), verb_safe(&arena, label), line,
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
    TRY(verb_fail_coded(v, verb_read(v, "file", &file, &why), "input.unreadable", &why));
    TRY(import_list_read(set, kind, &file, out));
    verb_file_messages(v, verb_input_label(v, "file"), set);
    return OK;
}

enum err verb_items_read(struct verb *v, const char *param, import_item_kind kind, struct import_set *set,
                         struct verb_set *out)
{
    struct import_list list = {.n = 0};
    enum err e = items_gather(v, param, kind, set, &list);
    TRY(verb_fail_coded(v, e, "input.unreadable", &(struct buf){0}));
    if (set->n_bad > 0) {
        return verb_fail(v, ERR_INVAL, param,
                         CODED("list.invalid", "some entries are not valid, so nothing was changed"));
    }
    *out = verb_set_of(list.items, list.n);
    return OK;
}
