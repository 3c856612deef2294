/* libuv_data: lets Debian's static libuv go into a shared object.
 *
 * That archive is compiled for programs. It addresses three variables of libc as if they lay
 * beside its code, which the linker arranges only in a program. With --wrap (../meson.build) it
 * gets these copies. They serve child processes, UDP and printing handles; libquoit uses none of
 * that.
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
