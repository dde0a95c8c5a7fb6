/* nng moves a message in about five steps, and wakes a task thread for each. That costs more than the steps do. Here
 * the sender runs the steps of its request, and nng's poller those of what it has read. They do so when nng has
 * returned and holds no lock, so to nng they are task threads.
 *
 * The linker routes nng's calls through this file (--wrap in proto/CMakeLists.txt). */
#include "proto/rpc/transport/nng_tasks.h"

#include <nng/nng.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>
#include <sys/epoll.h>

#define TASKS_MAX 256 /* of one run; the task threads get the rest, so that the thread returns to its own work */

/* How nni_task begins in nng 1.5 to 1.12. */
struct task {
    void *link[2];
    void *arg;
    void (*callback)(void *arg);
    void *queue;
    unsigned busy; /* nng frees a task only when this is 0 */
    bool prepared; /* the next run is counted in `busy` already */
    pthread_mutex_t mutex;
    pthread_cond_t idle;
};

void __real_nni_task_dispatch(struct task *task);
void __wrap_nni_task_dispatch(struct task *task);
int __real_epoll_wait(int fd, struct epoll_event *events, int n, int timeout_ms);
int __wrap_epoll_wait(int fd, struct epoll_event *events, int n, int timeout_ms);

static _Thread_local struct {
    unsigned holds;
    unsigned n;
    struct task *tasks[TASKS_MAX];
} kept;

/* A kept task is busy, as one in nng's queue is. */
void __wrap_nni_task_dispatch(struct task *task)
{
    if (kept.holds == 0 || kept.n == TASKS_MAX || task->callback == NULL) {
        __real_nni_task_dispatch(task);
        return;
    }
    (void)pthread_mutex_lock(&task->mutex);
    if (!task->prepared) {
        task->busy++;
    }
    task->prepared = false;
    (void)pthread_mutex_unlock(&task->mutex);
    kept.tasks[kept.n++] = task;
}

static void task_run(struct task *task)
{
    task->callback(task->arg);
    (void)pthread_mutex_lock(&task->mutex);
    if (--task->busy == 0) {
        (void)pthread_cond_broadcast(&task->idle);
    }
    (void)pthread_mutex_unlock(&task->mutex);
}

void rpc_nng_tasks_hold(void)
{
    kept.holds++;
}

void rpc_nng_tasks_run(void)
{
    if (kept.holds == 1) {
        for (unsigned i = 0; i < kept.n; i++) {
            task_run(kept.tasks[i]);
        }
        kept.n = 0;
    }
    kept.holds--;
}

void rpc_nng_threads_stop(void)
{
    nng_fini();
}

/* nng names its poller before it lets it run. */
static bool thread_is_poller(void)
{
    char name[16];
    return pthread_getname_np(pthread_self(), name, sizeof(name)) == 0 && strcmp(name, "nng:poll:epoll") == 0;
}

/* The poller holds its tasks from one wait to the next. The program's own threads come here, too. */
int __wrap_epoll_wait(int fd, struct epoll_event *events, int n, int timeout_ms)
{
    static _Thread_local bool known, poller;
    if (!known) {
        known = true;
        poller = thread_is_poller();
    } else if (poller) {
        rpc_nng_tasks_run();
    }
    if (poller) {
        rpc_nng_tasks_hold();
    }
    return __real_epoll_wait(fd, events, n, timeout_ms);
}
