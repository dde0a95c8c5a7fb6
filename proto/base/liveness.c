#include "proto/base/liveness.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static pthread_mutex_t liveness_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list all_threads = {&all_threads, &all_threads};

void liveness_begin(struct liveness *p, const char *name)
{
    *p = (struct liveness){.name = name, .beat = true};
    (void)pthread_mutex_lock(&liveness_lock);
    list_push_back(&all_threads, &p->node);
    (void)pthread_mutex_unlock(&liveness_lock);
}

void liveness_end(struct liveness *p)
{
    (void)pthread_mutex_lock(&liveness_lock);
    list_remove(&p->node);
    (void)pthread_mutex_unlock(&liveness_lock);
}

static const char *silent_find(void)
{
    LIST_FOREACH (it, &all_threads) {
        const struct liveness *p = LIST_ENTRY(it, struct liveness, node);
        if (!__atomic_load_n(&p->beat, __ATOMIC_RELAXED)) {
            return p->name;
        }
    }
    return NULL;
}

const char *liveness_take_stalled(void)
{
    (void)pthread_mutex_lock(&liveness_lock);
    const char *silent = silent_find();
    if (silent == NULL) {
        LIST_FOREACH (it, &all_threads) {
            __atomic_store_n(&LIST_ENTRY(it, struct liveness, node)->beat, false, __ATOMIC_RELAXED);
        }
    }
    (void)pthread_mutex_unlock(&liveness_lock);
    return silent;
}

/* The file reads "PID (NAME) STATE ...", and the state D is the kernel's wait for a device (proc(5)). */
static bool task_waits_for_disk(int tasks_fd, const char *task)
{
    char path[300];
    char text[64] = "";
    (void)snprintf(path, sizeof(path), "%s/stat", task);
    int fd = openat(tasks_fd, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    ssize_t n = read(fd, text, sizeof(text) - 1);
    (void)close(fd);
    const char *name_end = strrchr(text, ')');
    return n > 0 && name_end != NULL && strncmp(name_end, ") D", 3) == 0;
}

bool liveness_disk_wait(void)
{
    bool waits = false;
    DIR *tasks = opendir("/proc/self/task");
    if (tasks == NULL) {
        return false;
    }
    for (const struct dirent *e = readdir(tasks); e != NULL && !waits; e = readdir(tasks)) {
        waits = e->d_name[0] != '.' && task_waits_for_disk(dirfd(tasks), e->d_name);
    }
    (void)closedir(tasks);
    return waits;
}

uint64_t liveness_cpu_ns(pthread_t thread)
{
    clockid_t clock;
    struct timespec ts;
    if (pthread_getcpuclockid(thread, &clock) != 0 || clock_gettime(clock, &ts) != 0) {
        return 0;
    }
    return (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
}
