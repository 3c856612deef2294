/* process: what the extension does at a fork, and at the interpreter's exit.
 *
 * Python does not wait for daemon threads. If one were inside the library while exit() cleans up
 * OpenSSL, the process would crash. Such a thread ends when it next wants the interpreter's lock,
 * which a call does ten times a second. So the interpreter's last step waits for that.
 */
#include "client/python/native/native.h"

#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#define EXIT_WAIT_MS 2000 /* a call that hangs does not keep the process from ending */

static atomic_int n_in_library; /* threads */
static pid_t pid;               /* 0: the hooks are not set yet */

PyThreadState *native_unlock(void)
{
    n_in_library++;
    return PyEval_SaveThread();
}

void native_lock(PyThreadState *thread)
{
    n_in_library--;
    PyEval_RestoreThread(thread);
}

static void on_python_exit(void)
{
    for (int ms = 0; n_in_library > 0 && ms < EXIT_WAIT_MS; ms++)
        usleep(1000);
}

static void on_forked(void)
{
    n_in_library = 0;
    pid = getpid();
}

int native_watch_process(void)
{
    if (pid != 0)
        return 0;
    if (pthread_atfork(NULL, NULL, on_forked) != 0) {
        PyErr_NoMemory();
        return -1;
    }
    pid = getpid();
    Py_AtExit(on_python_exit); /* fails if 32 are set: no reason to refuse the import */
    return 0;
}

PyObject *native_pid(PyObject *module, PyObject *unused)
{
    return PyLong_FromLong(pid);
}
