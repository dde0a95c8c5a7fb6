#include "frontend/net/fiber.h"

#include <sys/mman.h>
#include <unistd.h>

#include "frontend/net/loop_internal.h"
#include "frontend/net/net_metrics.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#if defined(__SANITIZE_ADDRESS__)
#define FIBER_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define FIBER_ASAN 1
#endif
#endif
#if defined(__SANITIZE_THREAD__)
#define FIBER_TSAN 1
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define FIBER_TSAN 1
#endif
#endif

#ifdef FIBER_ASAN
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#endif
#ifdef FIBER_TSAN
void *__tsan_get_current_fiber(void);
void *__tsan_create_fiber(unsigned flags);
void __tsan_destroy_fiber(void *fiber);
void __tsan_switch_to_fiber(void *fiber, unsigned flags);
#endif

#if defined(FIBER_ASAN) || defined(FIBER_TSAN)
#define STACK_BYTES (FIBER_STACK_BYTES * 4) /* instrumented frames are several times as large */
#else
#define STACK_BYTES FIBER_STACK_BYTES
#endif

#define TRIM_AFTER_MS 1000   /* an idle stack gives its pages back */
#define UNMAP_AFTER_MS 30000 /* and later its addresses */
#define REMAP_AFTER_MS 200   /* when the system maps no further stack */
#define FIBERS_MAX_DEFAULT 4096

/* A yielding fiber gives way after this time. Another session's command waits for two such slices, and for four if it
 * calls storage. */
#define SLICE_MS 2

#ifndef MADV_GUARD_INSTALL
#define MADV_GUARD_INSTALL 102 /* Linux 6.13 */
#endif

enum fiber_state { FIBER_IDLE, FIBER_READY, FIBER_RUNNING, FIBER_YIELDING, FIBER_PARKED };

struct fiber {
    struct list node; /* ready or idle list */
    struct loop *loop;
    struct fiber_switch sw;
    fiber_fn fn;
    void *arg;
    uint8_t *map; /* guard page, then the stack */
    size_t map_bytes;
    uint64_t idle_since_ms;
    enum fiber_state state;
    bool woken; /* a wake that came while running: the next park returns at once */
    bool trimmed;
    struct err_origins origins;
    void *fake_stack;
    void *tsan;
};

static size_t page_bytes(void)
{
    static size_t page; /* atomic; the same value whoever writes it */
    size_t p = __atomic_load_n(&page, __ATOMIC_RELAXED);
    if (p == 0) {
        p = (size_t)sysconf(_SC_PAGESIZE);
        __atomic_store_n(&page, p, __ATOMIC_RELAXED);
    }
    return p;
}

/* --- sanitizers: tell them which stack runs --- */

static void before_switch_to_fiber(struct fiber_pool *pool, struct fiber *f)
{
#ifdef FIBER_ASAN
    __sanitizer_start_switch_fiber(&pool->loop_fake_stack, f->map + page_bytes(), STACK_BYTES);
#endif
#ifdef FIBER_TSAN
    pool->loop_tsan = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(f->tsan, 0);
#endif
    (void)pool;
    (void)f;
}

static void after_switch_to_loop(struct fiber_pool *pool)
{
#ifdef FIBER_ASAN
    __sanitizer_finish_switch_fiber(pool->loop_fake_stack, NULL, NULL);
#endif
    (void)pool;
}

static void before_switch_to_loop(struct fiber_pool *pool, struct fiber *f, bool for_good)
{
#ifdef FIBER_ASAN
    __sanitizer_start_switch_fiber(for_good ? NULL : &f->fake_stack, pool->loop_stack, pool->loop_stack_bytes);
#endif
#ifdef FIBER_TSAN
    __tsan_switch_to_fiber(pool->loop_tsan, 0);
#endif
    (void)pool;
    (void)f;
    (void)for_good;
}

static void after_switch_to_fiber(struct fiber_pool *pool, struct fiber *f)
{
#ifdef FIBER_ASAN
    __sanitizer_finish_switch_fiber(f->fake_stack, &pool->loop_stack, &pool->loop_stack_bytes);
#endif
    (void)pool;
    (void)f;
}

/* --- stacks --- */

/* A guard in the page table leaves stack and neighbours one mapping for the kernel, which has a limit of them
 * (vm.max_map_count). An older kernel splits: then a fiber takes two. */
static bool guard_page(uint8_t *p)
{
    return madvise(p, page_bytes(), MADV_GUARD_INSTALL) == 0 || mprotect(p, page_bytes(), PROT_NONE) == 0;
}

static struct fiber *fiber_new(struct loop *l)
{
    struct fiber *f = mem_zalloc(sizeof(*f));
    if (f == NULL) {
        return NULL;
    }
    f->map_bytes = STACK_BYTES + page_bytes();
    f->map = mmap(NULL, f->map_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (f->map == MAP_FAILED) {
        mem_free(f);
        return NULL;
    }
    if (!guard_page(f->map)) {
        (void)munmap(f->map, f->map_bytes);
        mem_free(f);
        return NULL;
    }
    f->loop = l;
    list_init(&f->node);
#ifdef FIBER_TSAN
    f->tsan = __tsan_create_fiber(0);
#endif
    return f;
}

static void fiber_free(struct fiber *f)
{
#ifdef FIBER_TSAN
    __tsan_destroy_fiber(f->tsan);
#endif
#ifdef FIBER_ASAN
    __asan_unpoison_memory_region(f->map, f->map_bytes);
#endif
    list_remove(&f->node);
    (void)madvise(f->map, f->map_bytes, MADV_DONTNEED);
    /* At the limit of mappings the kernel refuses to unmap a stack between two others. Then its pages are given
     * back, and only its addresses are lost. */
    (void)munmap(f->map, f->map_bytes);
    mem_free(f);
}

/* Begins with the fiber that has been idle for longest, and ends at the first that is too young. */
static void pool_trim(struct loop *l, struct loop_timer *t)
{
    struct fiber_pool *pool = &l->fibers;
    struct list *n = pool->idle.prev;
    while (n != &pool->idle) {
        struct fiber *f = LIST_ENTRY(n, struct fiber, node);
        n = n->prev;
        uint64_t idle_ms = l->now_ms - f->idle_since_ms;
        if (idle_ms < TRIM_AFTER_MS) {
            break;
        }
        if (idle_ms >= UNMAP_AFTER_MS) {
            fiber_free(f);
        } else if (!f->trimmed) {
            (void)madvise(f->map + page_bytes(), STACK_BYTES, MADV_DONTNEED); /* advice: failing costs memory only */
            f->trimmed = true;
        }
    }
    if (!list_empty(&pool->idle)) {
        loop_timer_arm(l, t, TRIM_AFTER_MS);
    }
}

static void pool_put(struct loop *l, struct fiber *f)
{
    struct fiber_pool *pool = &l->fibers;
#ifdef FIBER_ASAN
    __asan_unpoison_memory_region(f->map + page_bytes(), STACK_BYTES);
#endif
    f->state = FIBER_IDLE;
    (void)__atomic_sub_fetch(&pool->in_use, 1, __ATOMIC_RELEASE);
    metric_add(&net_metric_fibers, -1);
    if (pool->reserve == NULL) {
        pool->reserve = f;
        return;
    }
    f->trimmed = false;
    f->idle_since_ms = l->now_ms;
    list_push_front(&pool->idle, &f->node);
    if (!pool->trim.armed) {
        loop_timer_arm(l, &pool->trim, TRIM_AFTER_MS);
    }
}

/* --- running --- */

static void fiber_main(void)
{
    struct loop *l = loop_current();
    struct fiber *f = l->fibers.running;
    after_switch_to_fiber(&l->fibers, f);
    f->fn(f->arg);
    f->state = FIBER_IDLE;
    before_switch_to_loop(&l->fibers, f, true);
    fiber_switch_to(&f->sw, &l->fibers.loop_switch);
    UNREACHABLE();
}

/* On the loop's stack: continues f until it parks or ends. */
static void fiber_resume(struct loop *l, struct fiber *f)
{
    struct fiber_pool *pool = &l->fibers;
    ASSERT(pool->running == NULL);
    f->state = FIBER_RUNNING;
    pool->running = f;
    pool->until_ms = 0;
    err_origins_use(&f->origins);
    before_switch_to_fiber(pool, f);
    fiber_switch_to(&pool->loop_switch, &f->sw);
    after_switch_to_loop(pool);
    err_origins_use(NULL);
    pool->running = NULL;
    if (f->state == FIBER_IDLE) {
        pool_put(l, f);
    }
}

/* No further stack can be mapped: for a while the loop keeps to the present number of fibers. */
static void mapping_failed(struct loop *l)
{
    struct fiber_pool *pool = &l->fibers;
    pool->mapped_max = pool->in_use;
    loop_timer_arm(l, &pool->remap, REMAP_AFTER_MS);
}

static void try_mapping(struct loop *l, struct loop_timer *t)
{
    (void)t;
    l->fibers.mapped_max = l->fibers.max;
}

static struct fiber *take_stack(struct loop *l, bool operators)
{
    struct fiber_pool *pool = &l->fibers;
    struct list *n = list_pop_front(&pool->idle);
    struct fiber *f = n != NULL ? LIST_ENTRY(n, struct fiber, node) : fiber_new(l);
    if (f == NULL && operators) {
        f = pool->reserve;
        pool->reserve = NULL;
    }
    return f;
}

static unsigned places(const struct fiber_pool *pool)
{
    return u32_min(pool->mapped_max, pool->max);
}

enum err fiber_spawn(struct loop *loop, fiber_fn fn, void *arg)
{
    return fiber_pool_spawn(loop, fn, arg, false);
}

enum err fiber_pool_spawn(struct loop *loop, fiber_fn fn, void *arg, bool operators)
{
    struct fiber_pool *pool = &loop->fibers;
    if (pool->in_use >= places(pool) && !operators) {
        return ERR_LIMIT;
    }
    struct fiber *f = take_stack(loop, operators);
    if (f == NULL) {
        mapping_failed(loop);
        return ERR_LIMIT;
    }
    (void)__atomic_add_fetch(&pool->in_use, 1, __ATOMIC_RELAXED);
    metric_add(&net_metric_fibers, 1);
    f->fn = fn;
    f->arg = arg;
    f->woken = false;
    f->origins = (struct err_origins){0};
    f->fake_stack = NULL;
    fiber_switch_init(&f->sw, f->map + page_bytes(), STACK_BYTES, fiber_main);
    if (pool->running == NULL && loop_current() == loop) {
        fiber_resume(loop, f);
    } else {
        f->state = FIBER_READY;
        list_push_back(&pool->ready, &f->node);
    }
    return OK;
}

struct fiber *fiber_self(void)
{
    struct loop *l = loop_current();
    if (l == NULL) {
        return NULL;
    }
    return l->fibers.running;
}

struct loop *fiber_loop(void)
{
    return loop_current();
}

static void leave_to_loop(struct fiber *f, enum fiber_state state)
{
    struct fiber_pool *pool = &f->loop->fibers;
    f->state = state;
    before_switch_to_loop(pool, f, false);
    fiber_switch_to(&f->sw, &pool->loop_switch);
    after_switch_to_fiber(pool, f);
}

void fiber_park(void)
{
    struct fiber *f = fiber_self();
    ASSERT(f != NULL);
    if (f->woken) {
        f->woken = false;
        return;
    }
    leave_to_loop(f, FIBER_PARKED);
}

void fiber_yield(void)
{
    struct fiber *f = fiber_self();
    if (f == NULL) {
        return;
    }
    struct fiber_pool *pool = &f->loop->fibers;
    uint64_t now_ms = clock_mono_ms(clock_system());
    if (pool->until_ms == 0) {
        pool->until_ms = now_ms + SLICE_MS;
    }
    if (now_ms >= pool->until_ms) {
        list_push_back(&pool->yielding, &f->node);
        leave_to_loop(f, FIBER_YIELDING);
    }
}

void fiber_wake(struct fiber *f)
{
    switch (f->state) {
    case FIBER_PARKED:
        f->state = FIBER_READY;
        list_push_back(&f->loop->fibers.ready, &f->node);
        return;
    case FIBER_RUNNING:
    case FIBER_YIELDING:
        f->woken = true;
        return;
    case FIBER_READY: /* the fiber has not checked its condition yet */
        return;
    case FIBER_IDLE:
        break;
    }
    UNREACHABLE();
}

struct sleeper {
    struct loop_timer timer;
    struct fiber *fiber;
    bool done;
};

static void sleeper_fire(struct loop *l, struct loop_timer *t)
{
    (void)l;
    struct sleeper *s = LIST_ENTRY(t, struct sleeper, timer);
    s->done = true;
    fiber_wake(s->fiber);
}

void fiber_sleep(uint64_t ms)
{
    struct sleeper s = {.fiber = fiber_self(), .done = false};
    ASSERT(s.fiber != NULL);
    loop_timer_init(&s.timer, sleeper_fire);
    loop_timer_arm(s.fiber->loop, &s.timer, ms);
    while (!s.done) {
        fiber_park();
    }
}

/* --- the pool --- */

unsigned loop_fibers(const struct loop *l)
{
    return __atomic_load_n(&l->fibers.in_use, __ATOMIC_ACQUIRE);
}

void fiber_pool_init(struct loop *l, unsigned fibers_max)
{
    struct fiber_pool *pool = &l->fibers;
    list_init(&pool->ready);
    list_init(&pool->yielding);
    list_init(&pool->idle);
    list_init(&pool->waiting);
    list_init(&pool->clients);
    pool->max = fibers_max == 0 ? FIBERS_MAX_DEFAULT : fibers_max;
    pool->mapped_max = pool->max;
    loop_timer_init(&pool->trim, pool_trim);
    loop_timer_init(&pool->remap, try_mapping);
}

static void free_all(struct list *fibers)
{
    LIST_FOREACH_SAFE (n, fibers) {
        fiber_free(LIST_ENTRY(n, struct fiber, node));
    }
}

void fiber_pool_fini(struct loop *l)
{
    struct fiber_pool *pool = &l->fibers;
    free_all(&pool->idle);
    free_all(&pool->ready);
    free_all(&pool->yielding);
    if (pool->reserve != NULL) {
        fiber_free(pool->reserve);
    }
}

void fiber_pool_run(struct loop *l)
{
    struct fiber_pool *pool = &l->fibers;
    struct list *yielding = list_pop_front(&pool->yielding);
    struct list *last = pool->ready.prev; /* those woken from now on run in the next round */
    for (bool more = !list_empty(&pool->ready); more;) {
        struct list *n = list_pop_front(&pool->ready);
        more = n != last;
        fiber_resume(l, LIST_ENTRY(n, struct fiber, node));
    }
    if (yielding != NULL) {
        fiber_resume(l, LIST_ENTRY(yielding, struct fiber, node));
    }
}

bool fiber_pool_can_run(const struct loop *l)
{
    return !list_empty(&l->fibers.ready) || !list_empty(&l->fibers.yielding);
}

bool fiber_pool_can_feed(const struct loop *l)
{
    return l->fibers.in_use < places(&l->fibers) && !list_empty(&l->fibers.waiting);
}

void fiber_pool_feed(struct loop *l)
{
    struct fiber_pool *pool = &l->fibers;
    for (unsigned i = pool->in_use; i < places(pool) && !list_empty(&pool->waiting); i++) {
        loop_defer(l, LIST_ENTRY(list_pop_front(&pool->waiting), struct loop_defer, node));
    }
}

void fiber_pool_wait(struct loop *l, struct loop_defer *d)
{
    loop_defer_cancel(d);
    list_push_back(&l->fibers.waiting, &d->node);
}
