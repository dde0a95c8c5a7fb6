/* `pillarbox ctl` as a caller of verbs (deploy/admin/verbs/context/caller.h): it gives them files, prompts and the
 * configuration, and prints what they give. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/ctl/ctl_document.h"

struct config_options;
struct ctl_out;

struct ctl {
    struct verb_caller caller;
    char login[256];
    char host[256];
    struct ctl_out *out;
    struct ctl_document document;
    bool has_terminal;    /* on stderr */
    uint64_t progress_ms; /* when it began, or was shown last; atomic */
    uint64_t progress_began_ms;
    bool progress_shown; /* atomic */
    bool remedy_told;    /* atomic */

    const struct config *config; /* ctl's own; NULL outside of ctl_main */
    const struct config_options *options;
    const char *data_dir;
    bool by_data; /* --data was given */
    bool by_url;  /* --node: the data directory may be another cluster's */
    /* For the stores that ctl's own commands make. */
    uint64_t default_shards; /* storage.shards */
    uint64_t dedupe_ms;      /* storage.dedupe */
    uint64_t map_bytes;      /* storage.map_size */
};

/* Runs a command line from which --config and --set have been taken. Returns the exit status. */
int ctl_main(const struct config *config, const struct config_options *options, int argc, char **argv);
/* The same for a command that is not in ctl's table. The caller prints the usage if the status is 2. */
int ctl_run_command(const struct config *config, const struct config_options *options, const struct verb_def *cmd,
                    int argc, char **argv);

/* Fills in `caller`, from the fields that are set. Without `out` only notes can be printed. */
void ctl_caller_init(struct ctl *c);
/* The ctl that runs this verb or command. */
static inline struct ctl *ctl_of(const struct verb *v)
{
    return (struct ctl *)v->caller->user;
}

/* Begins the descriptor of cmd/NAME.c: a command whose subject is a directory of this machine. It is written like a
 * verb, but it may use ctl_of, paths and stdio. */
#define CTL_CMD(name) const struct verb_def ctl_##name

/* The verbs and ctl's own commands, in the order of their names: the one behind `after` (NULL: the first), or NULL. */
const struct verb_def *ctl_command_next(const struct verb_def *after);
/* Returns the command whose whole name begins the words, and the number of words in that name. Returns NULL if there is
 * none. */
const struct verb_def *ctl_command_find(int argc, char **argv, int *out_words);
/* The headings of `ctl help`. GROUP_UNSET has none. */
extern const char *const ctl_group_titles[GROUP_COUNT];
