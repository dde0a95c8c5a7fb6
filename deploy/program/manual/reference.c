#include "deploy/program/manual/reference.h"

#include <jansson.h>
#include <stdio.h>

#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_words.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define TEXT_BYTES_MAX (4 * 1024 * 1024)

static int failed(const struct command *self, enum err e)
{
    fprintf(stderr, "pillarbox %s: %s\n", self->name, err_text(e));
    return 1;
}

int reference_metrics_run(const struct command *self, int argc, char **argv)
{
    SCOPED_BUF(text, TEXT_BYTES_MAX);
    (void)argv;
    if (argc > 0) {
        return COMMAND_USAGE;
    }
    enum err e = metrics_describe(&text);
    if (e != OK) {
        return failed(self, e);
    }
    return fwrite(buf_slice(&text).p, 1, text.len, stdout) != text.len || fflush(stdout) != 0;
}

/* Takes both. A list that lacks an item is dropped, so that NULL stands for any failure. */
static json_t *list_add(json_t *list, json_t *item)
{
    if (json_array_append_new(list, item) != 0) {
        json_decref(list);
        return NULL;
    }
    return list;
}

static json_t *verb_describe(const struct verb_def *verb)
{
    char room[CTL_USAGE_BYTES];
    json_t *params = json_array();
    for (const struct verb_param *p = verb->params; p != NULL && p->name != NULL; p++) {
        if (ctl_param_usage(p, room)[0] != '\0') {
            params = list_add(params,
                              json_pack("{s:s, s:s?, s:s?}", "usage", room, "help", p->help, "default", p->otherwise));
        }
    }
    return json_pack("{s:s, s:s?, s:s, s:s, s:o}", "name", verb->name, "group", ctl_group_titles[verb->group], "usage",
                     ctl_usage(verb, room), "help", verb->help, "parameters", params);
}

int reference_commands_run(const struct command *self, int argc, char **argv)
{
    (void)argv;
    if (argc > 0) {
        return COMMAND_USAGE;
    }
    json_t *own = json_array();
    for (const struct command *c = commands; c->name != NULL; c++) {
        own = list_add(own, json_pack("{s:s, s:s, s:s, s:s?}", "name", c->name, "usage", c->args, "help", c->help,
                                      "more", c->more));
    }
    json_t *verbs = json_array();
    for (const struct verb_def *verb = ctl_command_next(NULL); verb != NULL; verb = ctl_command_next(verb)) {
        verbs = list_add(verbs, verb_describe(verb));
    }
    json_auto_t *all = json_pack("{s:o, s:o}", "pillarbox", own, "ctl", verbs);
    if (all == NULL) {
        return failed(self, ERR_NOMEM);
    }
    return json_dumpf(all, stdout, JSON_INDENT(2)) != 0 || putchar('\n') == EOF || fflush(stdout) != 0;
}
