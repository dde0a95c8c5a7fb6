/* Reads reports from the directory, for the sender and for ctl. */
#pragma once

#include "frontend/report/report.h"
#include "proto/rpc/method_call.h"

struct report_source {
    /* Calls the directory. The reply lies in the arena. */
    enum err (*call)(void *user, struct method_call call, struct arena *arena);
    void *user;
};

/* Visits the reports that wait, the oldest day first. A report lasts for its visit. An error ends the walk. */
typedef enum err (*report_visit)(const Pb__Report *report, void *user);
MUST_CHECK enum err report_read_list(const struct report_source *from, report_visit visit, void *user);
/* The report of that day, kind and domain. ERR_NOTFOUND, also when it is sent meanwhile. */
MUST_CHECK enum err report_read(const struct report_source *from, const Pb__Report *which, struct arena *arena,
                                struct report *out);
