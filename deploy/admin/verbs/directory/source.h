/* Sources, the old servers from which accounts move in, for verbs. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"
#include "frontend/source/source.h"

#define VERB_NO_SOURCE PHRASE("no_source", "there is no such source (see `pillarbox ctl source list`)")

/* As options have them, in the order of their values in Pb__Source. */
#define VERB_SOURCE_TLS_WORDS "verify|require|may|off"
#define VERB_SOURCE_LAYOUT_WORDS "maildir++|fs"

/* Sets *io_any if the cluster has a source. */
MUST_CHECK enum err verb_sources_exist(struct verb *v, bool *io_any);

/* What connections to sources share. One serves all threads of a run. */
struct verb_sources {
    struct sources *sources;
};

MUST_CHECK enum err verb_sources_open(struct verb *v, struct verb_sources *out);
/* For SCOPED; also for one that is zeroed. */
void verb_sources_close(struct verb_sources *s);

/* These lie in the arena, and are NULL without memory. None has the password. */

/* As the options of `source add`, and empty for NULL. */
const char *verb_source_options(struct verb *v, const Pb__Source *source);
/* As the option of this name takes it, and empty for NULL. */
const char *verb_source_server(struct verb *v, const char *option, const Pb__SourceServer *server);
const char *verb_source_tls(struct verb *v, const Pb__Source *source);
const char *verb_source_layout(struct verb *v, const Pb__Source *source);
/* "Calendar,Contacts" */
const char *verb_source_skipped(struct verb *v, const Pb__Source *source);
/* "junk=Spam,sent=Outbox" */
const char *verb_source_uses(struct verb *v, const Pb__Source *source);
