/* Finds commands in the two tables: the verbs, and the commands that only ctl has. */
#include <string.h>

#include "deploy/admin/ctl/ctl.h"

extern const struct verb_def *const ctl_table[];

const struct verb_def *ctl_command_next(const struct verb_def *after)
{
    const struct verb_def *const *tables[] = {verbs_table, ctl_table};
    const struct verb_def *next = NULL;
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        for (const struct verb_def *const *p = tables[i]; *p != NULL; p++) {
            if ((after == NULL || strcmp((*p)->name, after->name) > 0) &&
                (next == NULL || strcmp((*p)->name, next->name) < 0)) {
                next = *p;
            }
        }
    }
    return next;
}

/* How many words of argv name the command; 0 = not this one. */
static int words_match(const char *name, int argc, char **argv)
{
    int words = 0;
    while (*name != '\0') {
        size_t n = strcspn(name, " ");
        if (words == argc || strlen(argv[words]) != n || memcmp(argv[words], name, n) != 0) {
            return 0;
        }
        words++;
        name += n + (name[n] == ' ');
    }
    return words;
}

const struct verb_def *ctl_command_find(int argc, char **argv, int *out_words)
{
    const struct verb_def *cmd = NULL;
    int words = 0;
    for (const struct verb_def *p = ctl_command_next(NULL); p != NULL;
         p = ctl_command_next(p)) { /* "backup verify" is not "backup" */
        int n = words_match(p->name, argc, argv);
        if (n > words) {
            cmd = p;
            words = n;
        }
    }
    *out_words = words;
    return cmd;
}
