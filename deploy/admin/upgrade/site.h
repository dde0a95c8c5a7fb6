/* The installation that `pillarbox upgrade-check` examines: one server's configuration, and the running cluster. */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "deploy/admin/verbs/health/survey.h"
#include "deploy/config/server_config.h"
#include "proto/cluster/services.h"

/* What a step's condition reads. */
enum site_part {
    SITE_STORAGE_CONFIG = 1 << 0,
    SITE_FRONTEND_CONFIG = 1 << 1,
    SITE_PROCESSES = 1 << 2, /* the member `survey` */
    SITE_DIRECTORY = 1 << 3, /* domains, tokens and settings, as long as the cluster has the last release's level */
};
#define SITE_CONFIG (SITE_STORAGE_CONFIG | SITE_FRONTEND_CONFIG)

struct site {
    struct verb *verb;
    struct arena arena; /* Holds the survey and the results. The verb's arena is reset between pages. */
    unsigned parts;     /* The parts that can be examined. */
    bool asked;         /* The check has tried to reach the cluster. */
    bool installed;     /* The configuration file is the package's. */
    struct health_survey survey;

    /* Keys that the file, the environment and --set omit have the values of the server's running.yaml. */
    struct config config;
    bool *given;   /* For each key, whether the file, the environment or --set has it. */
    bool *running; /* For each key, whether its value comes from running.yaml. */
};

/* A list of texts in the site's arena. Initialise it with zeros. */
struct site_names {
    char **list;
    size_t n;
    size_t capacity;
};

/* `data_dir` is NULL if the node is reached by --node. The caller has set `verb` and initialised the arena, and calls
 * site_close in any case. An unreachable cluster is no error. Fails if a configuration is refused, and says why. */
MUST_CHECK enum err site_open(struct site *s, const struct config_options *o, const char *data_dir);
void site_close(struct site *s);

/* Whether the operator has left the key to its default. running.yaml also lists default values, so the caller must
 * tell whether the key has the last release's default value. */
bool site_key_is_unset(const struct site *s, const char *key, bool has_old_default);
/* Whether frontend.storage names storage nodes. */
bool site_storage_is_remote(const struct site *s);
/* Whether the process runs with the examined configuration, as far as its name and its role tell. */
bool site_config_covers(const struct site *s, const Pb__Process *p);
bool site_process_serves_network(const struct health_process *p, enum service_id service);

/* ERR_NOMEM. */
__attribute__((format(printf, 3, 4))) MUST_CHECK enum err site_names_add(struct site *s, struct site_names *names,
                                                                         const char *format, ...);
