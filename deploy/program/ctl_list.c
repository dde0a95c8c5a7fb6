#include "deploy/program/ctl_list.h"

#include "deploy/program/ctl_input.h"
#include "deploy/program/ctl_names.h"
#include "deploy/program/ctl_out.h"
#include "proto/base/minmax.h"

#include <stdio.h>

#define PAGE 500

void ctl_json_next(bool json, size_t n)
{
    if (json) {
        fputs(n == 0 ? "[" : ",\n", stdout);
    }
}

void ctl_json_end(bool json, size_t n)
{
    if (json) {
        puts(n == 0 ? "[]" : "]");
    }
}

/* Bytes of the control character at the start (C0, DEL, or C1 in UTF-8), which could command a terminal. 0: there is
 * none. */
static size_t control_bytes(struct slice s)
{
    if (s.p[0] < 0x20 || s.p[0] == 0x7f) {
        return 1;
    }
    if (s.n > 1 && s.p[0] == 0xc2 && s.p[1] < 0xa0) {
        return 2;
    }
    return 0;
}

void ctl_put(struct slice text, bool json)
{
    while (text.n > 0) {
        size_t control = control_bytes(text);
        if (control > 0 && json) {
            printf("\\u%04x", text.p[control - 1]);
        } else if (control > 0) {
            putchar('?');
        } else {
            if (json && (text.p[0] == '"' || text.p[0] == '\\')) {
                putchar('\\');
            }
            putchar(text.p[0]);
        }
        text = slice_sub(text, size_max(control, 1), text.n);
    }
}

void ctl_cell(const char *text, int width)
{
    ctl_text(text);
    printf("%*s  ", width - (int)strnlen(text, (size_t)width), "");
}

void ctl_column(const char *text)
{
    if (text != NULL) {
        printf("\t%s", text);
    }
}

const char *ctl_json_bool(bool value)
{
    if (value) {
        return "true";
    }
    return "false";
}

void ctl_json_string(const char *text)
{
    putchar('"');
    ctl_put(slice_str(text), true);
    putchar('"');
}

void ctl_json_field(const char *name, const char *value)
{
    printf(",\"%s\":", name);
    ctl_json_string(value);
}

enum err ctl_list_visit(struct ctl *c, Pb__ReadDirectoryList__What what, const char *domain,
                        enum err (*visit)(struct ctl *c, const Pb__DirectoryItem *item, void *user), void *user)
{
    char after[512] = "";
    for (;;) {
        Pb__ReadDirectoryList req = PB__READ_DIRECTORY_LIST__INIT;
        ProtobufCMessage *reply = NULL;
        req.what = what;
        req.after = after;
        req.limit = PAGE;
        req.domain = (char *)(uintptr_t)domain;
        TRY(ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DIRECTORY_LIST, &req.base, &reply));
        Pb__ReadDirectoryListResult *r = (Pb__ReadDirectoryListResult *)(void *)reply;
        for (size_t i = 0; i < r->n_items; i++) {
            TRY(visit(c, r->items[i], user));
        }
        if (!r->more || r->n_items == 0) {
            return OK;
        }
        snprintf(after, sizeof(after), "%s", r->items[r->n_items - 1]->name);
        arena_reset(&c->arena);
    }
}

struct printer {
    void (*print)(struct ctl *c, const Pb__DirectoryItem *item);
};

static enum err print_item(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    const struct printer *p = user;
    p->print(c, item);
    return ferror(stdout) ? ERR_CLOSED : OK;
}

int ctl_list(struct ctl *c, const char *verb, Pb__ReadDirectoryList__What what, const char *domain,
             void (*print)(struct ctl *c, const Pb__DirectoryItem *item))
{
    const char *stored;
    enum err e = domain[0] == '\0' ? OK : ctl_domain_find(c, domain, &stored);
    if (e != OK) {
        return ctl_missing(verb, domain, e, CTL_NO_SUCH_DOMAIN);
    }
    ctl_out_list(c, NULL);
    e = ctl_list_visit(c, what, domain, print_item, &(struct printer){print});
    if (e != OK) {
        return ferror(stdout) ? 1 : ctl_fail(verb, domain, e);
    }
    ctl_out_end(c);
    return 0;
}
