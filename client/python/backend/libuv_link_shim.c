/* libuv_link_shim: a linker shim that allows Debian's static libuv to be linked into a shared
 * object.
 *
 * That archive is compiled for executables. It addresses three libc variables (environ, stderr and
 * in6addr_any) as if they were in the same binary, which the linker arranges only for an
 * executable. The linker's --wrap option (../meson.build) redirects those references to the copies
 * defined here. libuv needs them for child processes, UDP and printing handles, none of which
 * libquoit uses.
 */
#include <netinet/in.h>
#include <stdio.h>

extern char **libc_environ __asm__("__real_environ");
extern FILE *libc_stderr __asm__("__real_stderr");

char **copy_of_environ __asm__("__wrap_environ");
FILE *copy_of_stderr __asm__("__wrap_stderr");
const struct in6_addr copy_of_in6addr_any __asm__("__wrap_in6addr_any") = IN6ADDR_ANY_INIT;

__attribute__((constructor)) static void copy_variables(void)
{
    copy_of_environ = libc_environ;
    copy_of_stderr = libc_stderr;
}
