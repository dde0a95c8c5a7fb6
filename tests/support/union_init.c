/* Checks that the initializer {0} clears a whole union. By default, GCC clears only the first member. */
#include <stdio.h>
#include <string.h>

union small_member_first {
    unsigned char first;
    unsigned char bytes[256];
};

/* The compiler cannot see through this pointer, so it must store the union on the stack. */
static void *(*volatile copy_bytes)(void *, const void *, size_t) = memcpy;

int main(void)
{
    unsigned char dirty[sizeof(union small_member_first)], found[sizeof(dirty)];
    memset(dirty, 0xff, sizeof(dirty));
    /* The second round creates the union in the memory that the first round has filled. */
    for (volatile int round = 0; round < 2; round++) {
        union small_member_first value = {0};
        copy_bytes(found, &value, sizeof(value));
        copy_bytes(&value, dirty, sizeof(value));
    }
    if (memchr(found, 0xff, sizeof(found)) != nullptr) {
        puts("{0} did not clear the whole union");
        return 1;
    }
    return 0;
}
