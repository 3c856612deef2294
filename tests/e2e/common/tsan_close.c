/* tsan_close: shows TSan the descriptors that libuv closes. Only the TSan build links it.
 *
 * libuv closes by syscall(), which TSan does not intercept. The next descriptor with that number
 * would look shared with the thread that had the last one.
 */
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ARGUMENTS_MAX 6 /* of a system call */

__attribute__((visibility("default"))) long syscall(long number, ...)
{
    long (*real)(long, ...) = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
    long a[ARGUMENTS_MAX];
    va_list list;

    va_start(list, number);
    for (int i = 0; i < ARGUMENTS_MAX; i++)
        a[i] = va_arg(list, long);
    va_end(list);
    if (number == SYS_close)
        return close((int)a[0]);
    return real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
