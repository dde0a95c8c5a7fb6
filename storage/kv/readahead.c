#include "storage/kv/readahead.h"

#include <stdbool.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/minmax.h"

#define PAGE_BYTES ((uintptr_t)4096) /* what is counted; the system's pages may be larger */
#define WINDOW_PAGES 128
#define WINDOW_BYTES (WINDOW_PAGES * PAGE_BYTES)
#define WINDOWS 64
#define DENSE_PAGES 16 /* with fewer, a window pushes more useful pages out of memory than it saves waits */

#define LOOK_PAGES 32 /* between two looks at what the thread has read: a shorter transaction makes no system call */
#define SCAN_BYTES (8 * PAGE_BYTES) /* read between two looks */
#define SCAN_END_MS 1000

/* Reading a window costs one credit, and brings two if DENSE_PAGES more of its pages are used. */
#define CREDIT_EAGER 2
#define CREDIT_MAX 16

struct window {
    uintptr_t number;
    uint64_t used[WINDOW_PAGES / 64];
    uint8_t n_used;
    uint8_t pays_at; /* n_used at which reading it has paid; 0: nothing was read from the disk */
    bool fetched;
};

static _Thread_local struct {
    uintptr_t page;      /* the last one noted */
    uint64_t pages;      /* noted in this transaction */
    uint64_t read_bytes; /* at the last look */
    uint64_t read_ms;    /* when a scan last read from the disk; 0: the thread does not scan */
    uint32_t credit;
    bool is_suspended; /* until the next transaction */
    struct window windows[WINDOWS];
} self;

void readahead_fetch(const void *p, size_t n)
{
    const uintptr_t skew = (uintptr_t)p % (uintptr_t)getpagesize();
    (void)madvise((void *)((uintptr_t)p - skew), n + skew, MADV_WILLNEED); /* it is only advice */
}

uint64_t readahead_read_bytes(void)
{
    struct rusage r = {.ru_inblock = 0};
    (void)getrusage(RUSAGE_THREAD, &r);
    return (uint64_t)r.ru_inblock * 512;
}

/* --- windows --- */

static struct window *window_of(uintptr_t number)
{
    struct window *w = &self.windows[number % WINDOWS];
    if (w->number != number) {
        *w = (struct window){.number = number};
    }
    return w;
}

static void window_fetch(struct window *w)
{
    const uint64_t before = readahead_read_bytes();
    w->fetched = true;
    readahead_fetch((const void *)(w->number * WINDOW_BYTES), WINDOW_BYTES);
    if (readahead_read_bytes() - before >= WINDOW_BYTES / 4) {
        self.read_ms = clock_mono_ms(clock_system());
        self.credit -= self.credit > 0;
        w->pays_at = (uint8_t)(w->n_used + DENSE_PAGES);
    }
}

static void window_paid(const struct window *w)
{
    const struct window *before = &self.windows[(w->number - 1) % WINDOWS];
    self.credit = u32_min(self.credit + 2, CREDIT_MAX);
    if (before->number == w->number - 1 && before->pays_at != 0) { /* the scan goes through the file in order */
        struct window *next = window_of(w->number + 1);
        if (!next->fetched) {
            window_fetch(next);
        }
    }
}

static void window_record(uintptr_t page)
{
    struct window *w = window_of(page / WINDOW_PAGES);
    uint64_t *word = &w->used[page % WINDOW_PAGES / 64];
    const uint64_t bit = (uint64_t)1 << (page % 64);
    if ((*word & bit) != 0) {
        return;
    }
    *word |= bit;
    w->n_used++;
    if (!w->fetched && (w->n_used >= DENSE_PAGES || self.credit >= CREDIT_EAGER)) {
        window_fetch(w);
    } else if (w->n_used == w->pays_at) {
        window_paid(w);
    }
}

/* --- scans --- */

static void scan_end_if_over(void)
{
    if (self.read_ms == 0 || clock_mono_ms(clock_system()) - self.read_ms < SCAN_END_MS) {
        return;
    }
    self.read_ms = 0;
    self.credit = 0;
    for (size_t i = 0; i < WINDOWS; i++) {
        self.windows[i].number = 0;
    }
}

/* A transaction's first look finds what earlier ones have read. */
static void scan_check(void)
{
    const uint64_t before = self.read_bytes;
    self.read_bytes = readahead_read_bytes();
    if (self.read_bytes - before >= SCAN_BYTES && self.pages > LOOK_PAGES) {
        self.read_ms = clock_mono_ms(clock_system());
    }
    scan_end_if_over();
}

void readahead_begin(void)
{
    self.pages = 0;
    self.is_suspended = false;
    scan_end_if_over();
}

void readahead_suspend(void)
{
    self.is_suspended = true;
}

void readahead_record(const void *p)
{
    const uintptr_t page = (uintptr_t)p / PAGE_BYTES;
    if (page == self.page || self.is_suspended) {
        return;
    }
    self.page = page;
    if (++self.pages % LOOK_PAGES == 0) {
        scan_check();
    }
    if (self.read_ms != 0) {
        window_record(page);
    }
}
