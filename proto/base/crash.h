/* Logs the event process.crashed when a fatal signal arrives, and then lets that signal end the process. A failed
 * assertion arrives as SIGABRT. The report contains no register, data address or memory content, so it cannot reveal
 * mail or secrets. deploy/docs/operating/crashes.md explains how to read it. */
#pragma once

/* Installs the handlers, and gives the calling thread an alternate stack. A signal that already has a handler, such as
 * a sanitizer's, keeps it. Call this before other threads run; later calls do nothing. */
void crash_handlers_install(void);
