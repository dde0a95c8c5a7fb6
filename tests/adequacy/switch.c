/* The switch that mutants.py links into its private programs. PB_MUTANT is the number of the active mutant.
 * PB_MUTANTS_REACHED names a file with one byte for each mutant, which is set when the program reaches that mutant. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static long active = -1;
static char *reached = MAP_FAILED;

/* A shared mapping still works after the process has confined itself, and loses nothing if the process is killed. */
__attribute__((constructor(101))) static void switch_init(void)
{
    const char *number = getenv("PB_MUTANT");
    const char *path = getenv("PB_MUTANTS_REACHED");
    if (number != NULL) {
        active = strtol(number, NULL, 10);
    }
    const int fd = path == NULL ? -1 : open(path, O_RDWR);
    if (fd >= 0) {
        reached = mmap(NULL, (size_t)lseek(fd, 0, SEEK_END), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        close(fd);
    }
}

int pb_mutant(int number)
{
    if (reached != MAP_FAILED) {
        __atomic_store_n(&reached[number], 1, __ATOMIC_RELAXED);
    }
    return number == active;
}
