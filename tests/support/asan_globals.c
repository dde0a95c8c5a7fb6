/* Lets the program with sanitizers start sooner; the suites start it thousands of times.
 *
 * gcc has AddressSanitizer guard UBSan's own records of source locations and types, which are four of five of the
 * program's globals. Our code never touches them, so they are left out here. Every other global is guarded. */

#include <stdbool.h>
#include <stddef.h>

/* struct __asan_global, of version 8 of the sanitizer's interface */
struct guarded_global {
    const void *begin;
    size_t bytes;
    size_t bytes_with_redzone;
    const char *name;
    const void *others[4];
};

void __real___asan_register_globals(struct guarded_global *globals, size_t n);
void __wrap___asan_register_globals(struct guarded_global *globals, size_t n);
void __wrap___asan_unregister_globals(struct guarded_global *globals, size_t n);

/* The sanitizer's strncmp would cost a good part of what is saved. */
static bool belongs_to_ubsan(const char *name)
{
    const char *prefix = "*.Lubsan_";
    while (*prefix != '\0' && *prefix == *name) {
        prefix++;
        name++;
    }
    return *prefix == '\0';
}

void __wrap___asan_register_globals(struct guarded_global *globals, size_t n)
{
    size_t first = 0;
    for (size_t i = 0; i <= n; i++) {
        if (i == n || belongs_to_ubsan(globals[i].name)) {
            if (i > first) {
                __real___asan_register_globals(globals + first, i - first);
            }
            first = i + 1;
        }
    }
}

/* It is called only when the process ends. */
void __wrap___asan_unregister_globals(struct guarded_global *globals, size_t n)
{
    (void)globals;
    (void)n;
}
