/* Returns the free memory at the end of a thread's heap to the kernel, which mem_trim cannot do. */
#pragma once

/* Acts on the heap of the calling thread. A call takes some microseconds, and about 0.1 ms for each MiB that it
 * returns. It does nothing in a build with a sanitizer, which has its own allocator. */
void heap_end_release(void);
